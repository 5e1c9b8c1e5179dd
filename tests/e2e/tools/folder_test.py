"""`import FOLDER` and `export --to FOLDER`."""

import os
import random
from pathlib import Path

import pytest
from tool import Tool

import cluster

pytestmark = pytest.mark.part("features")

SYNC = ("import", "config", "--prefix=app/", "--delete")


def on_both(test):
    kinds = ["kvorum", pytest.param("etcd", marks=pytest.mark.etcd("3.7"))]
    return pytest.mark.parametrize("tool", kinds, indirect=True, ids=lambda kind: f"{test.__name__.removeprefix('test_')}_on_{kind}")(test)


@pytest.fixture(name="tool")
def single_member(new_cluster, request):
    members = new_cluster([request.param], ["--unsafe-no-fsync"]).start()
    return Tool(members.members, members.folder)


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)


def read(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@on_both
def test_a_folder_survives_the_round_trip_in_one_revision(tool):
    client, config, randomness = tool.members[0].client(), Path(tool.folder, "config"), random.Random(1)
    files = {f"d{number % 7}/f {number}": randomness.randbytes(randomness.randrange(300)) for number in range(2000)}
    files |= {"empty": b"", "crlf": b"\xef\xbb\xbfa\r\n", os.fsdecode(b"\xff\n"): b"odd name"}
    write(config, files | {".git/config": b"secret", "d0/.swp": b""})
    revision = client.revision()
    assert "wrote 2003 keys, deleted 0, 0 are the same" in tool.run(*SYNC)
    assert "wrote 0 keys" in tool.run(*SYNC)
    assert client.revision() == revision + 1
    tool.run("export", "app/", "--to=copy")
    assert read(Path(tool.folder, "copy")) == files
    assert "wrote 0 files, 2003 are the same" in tool.run("export", "app/", "--to=copy")

    write(config, {f"large/{number}": b"x" * 900_000 for number in range(3)})
    assert "This is not atomic" in tool.run(*SYNC)
    assert client.get("app/large/2") == "x" * 900_000


@on_both
def test_two_imports_at_once_do_not_both_succeed_with_a_mixture(tool):
    contents = {"old": {"f1": b"0", "f2": b"0"}, "a": {"f1": b"a", "f2": b"0"}, "b": {"f1": b"0", "f2": b"b"}}
    for name, files in contents.items():
        write(Path(tool.folder, name), files)
    for _ in range(20):
        tool.run("import", "old", "--prefix=app/")
        with tool.running("import", "a", "--prefix=app/") as first, tool.running("import", "b", "--prefix=app/") as second:
            statuses = {first.wait(), second.wait()}
        assert 1 in statuses or tool.members[0].client().prefix("app/") != {"app/f1": "a", "app/f2": "b"}


@on_both
def test_delete_spares_leases_hidden_keys_and_other_prefixes(tool):
    client, config = tool.members[0].client(), Path(tool.folder, "config")
    write(config, {"main.yaml": b"a: 1\nb: 3\n", "new": b"v"})
    spared = {"app/.state/x": "v", "app/dir/.lock": "v", "app2/x": "v"}
    for key, value in (spared | {"app/main.yaml": "a: 1\nb: 2\n", "app/old": "v"}).items():
        client.put(key, value)
    lease = client.call("lease/grant", {"TTL": 600})["ID"]
    before = [client.put(key, "v", lease=lease) for key in ("app/leased", "app/held")][-1]
    shown = tool.run(*SYNC, "--dry-run")
    assert all(part in shown for part in ("~ app/main.yaml\n", "-   b: 2\n+   b: 3\n", "+ app/new: v\n", "- app/old: v\n", "2 keys with a lease spared")), shown
    assert client.revision() == before
    tool.run(*SYNC[:-1])
    assert client.get("app/old") == "v"
    tool.run(*SYNC)
    assert client.prefix("app") == spared | {"app/leased": "v", "app/held": "v", "app/main.yaml": "a: 1\nb: 3\n", "app/new": "v"}
    write(config, {"held": b"file"})
    assert "in the way of 1 file" in tool.run(*SYNC, status=1)
    assert client.get("app/held") == "v"
    tool.run("export", "app/", "--to=copy")
    assert set(read(Path(tool.folder, "copy"))) == {"main.yaml", "new"}


@on_both
def test_a_mounted_config_map_is_read_through_its_links(tool):
    config = Path(tool.folder, "config")
    write(config, {"..2027_01_01/a": b"1", "..2027_01_01/dir/b": b"2", "..2026_12_31/a": b"old"})
    (config / "..data").symlink_to("..2027_01_01")
    for name in ("a", "dir"):
        (config / name).symlink_to(f"..data/{name}")
    tool.run(*SYNC)
    assert tool.members[0].client().prefix("app/") == {"app/a": "1", "app/dir/b": "2"}


@on_both
def test_an_import_refuses_before_any_write(tool):
    client, config = tool.members[0].client(), Path(tool.folder, "config")
    write(config, {".hidden": b""})
    revision = client.put("app/old", "v")
    assert "the folder has no files" in tool.run(*SYNC, status=1)
    write(config, {"a": b"1"})
    for prefix in ([], ["--prefix=app"]):
        assert "needs a --prefix that ends with /" in tool.run("import", "config", "--delete", *prefix, status=128)
    assert "need a folder" in tool.run("import", "missing", "--prefix=app/", status=128)
    Path(tool.folder, "secret").write_text("private")
    bad = config / "z"
    for create, cause in ((lambda: bad.symlink_to("missing"), "No such file"), (lambda: bad.symlink_to("../secret"), "leads out of the folder"),
                          (lambda: bad.symlink_to("."), "forms a loop"), (lambda: os.mkfifo(bad), "neither a file nor a folder"),
                          (lambda: bad.write_bytes(b"x" * 1_800_000), "larger than a request")):
        create()
        assert cause in tool.run(*SYNC, status=1)
        bad.unlink()
    assert client.revision() == revision


@on_both
def test_no_key_writes_outside_the_folder(tool):
    client, out = tool.members[0].client(), Path(tool.folder, "area/out")
    write(out, {"kept": b"mine", "mode": b"old", "folder/file": b""})
    (out / "mode").chmod(0o600)
    (out / "link").symlink_to("..")
    before = read(out.parent)
    for key in ("app/a", "app/mode", "app/.git/hooks/pre-commit"):
        client.put(key, "v")
    for key, cause in {"../x": "is . or ..", "/x": "begins with a slash", "b//c": "is empty", "b/": "is empty", "b\0": "zero byte", "n" * 300: "255 bytes",
                       "a/b": "also the folder of other keys", "link/x": "a file or a link", "kept/x": "a file or a link", "folder": "this is a folder"}.items():
        client.put(f"app/{key}", "v")
        assert cause in tool.run("export", "app/", "--to", str(out), status=1)
        client.call("kv/deleterange", {"key": cluster.text64(f"app/{key}")})
        assert read(out.parent) == before
    assert "1 hidden or leased key left out" in tool.run("export", "app/", "--to", str(out))
    assert read(out.parent) == before | {"out/a": b"v", "out/mode": b"v"}
    assert (out / "mode").stat().st_mode & 0o777 == 0o600
