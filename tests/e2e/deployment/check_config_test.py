"""`kvorum --check-config` finds what a start would refuse or ignore, and changes nothing."""

import json
import os
import socket
import subprocess
import time
from pathlib import Path

import pytest
import stored_files
from certificates import Authority
from tool import Tool

import cluster
from cluster import wait_until

SECRET = "hunter2-hunter2-hunter2-hunter2-hunter2"


def check(folder, *flags, launcher=(), **variables):
    """The error lines and the whole output. The exit status must agree with the lines."""
    before = sorted(Path(folder).rglob("*"))
    done = subprocess.run([*launcher, cluster.KVORUM, "--check-config", *flags], cwd=folder, env={"PATH": os.environ["PATH"], **variables},
                          capture_output=True, text=True, timeout=cluster.PATIENCE, check=False)
    said = done.stdout + done.stderr
    errors = [line for line in said.splitlines() if line.startswith("error: ")]
    assert done.returncode == (1 if errors else 0) and ("No errors found" in said) != bool(errors), said
    assert sorted(Path(folder).rglob("*")) == before
    assert "hunter2" not in said and "\x1b" not in said, said
    return errors, said


def check_file(folder, text, *flags):
    Path(folder, "kvorum.yaml").write_text(text if isinstance(text, str) else json.dumps(text, indent=1), encoding="utf-8")
    return check(folder, "--config-file=kvorum.yaml", *flags)


def assert_each_once(errors, *texts):
    assert len(errors) == len(texts) and all(any(text in error for error in errors) for text in texts), errors


@pytest.fixture
def secured(tmp_path):
    authority = Authority(str(tmp_path))
    certificate, key = authority.make("server", "IP:127.0.0.1")
    for name in ("join.secret", "root.password", "archive.key"):
        (tmp_path / name).write_text(SECRET)
    return {"data-dir": "data/m1", "join": "127.0.0.1", "join-secret-file": "join.secret", "root-password-file": "root.password",
            "listen-client-urls": "https://127.0.0.1:2379", "archive": "volume/archive", "archive-key-file": "archive.key", "audit-log": "all",
            "log-outputs": ["kvorum.log"],
            "client-transport-security": {"cert-file": certificate, "key-file": key, "trusted-ca-file": authority.file, "crl-file": authority.crl}}


def test_a_correct_file_passes(tmp_path, secured):
    errors, said = check_file(tmp_path, secured | {"experimental-snapshot-catch-up-entries": 5, "enable-pprof": True}, "--election-timeout=1")
    assert not errors and "ignoring flags" in said and "volume/archive does not exist yet" in said


def test_the_samples_of_etcd_and_of_the_package_have_no_unknown_key(tmp_path):
    for sample in ("src/base/config/testdata/sample.yml", "packaging/kvorum.yaml"):
        assert "unknown" not in check(tmp_path, f"--config-file={Path(__file__).resolve().parents[3] / sample}")[1]


def test_every_bad_file_is_named(tmp_path, secured):
    for name in ("join.secret", "archive.key"):
        (tmp_path / name).write_text("hunter2")
    (tmp_path / "root.password").write_text(f"{SECRET}\n{SECRET[:9]}")
    for name in ("server.key", "ca.pem", "ca.crl", "volume", "data"):
        (tmp_path / name).write_text(SECRET)
    errors, _ = check_file(tmp_path, secured | {"log-outputs": ["logs/kvorum.log"], "auth-token": "jwt,sign-method=HS256,priv-key=jwt.key"})
    assert_each_once(errors, "join-secret-file join.secret", "archive-key-file archive.key", "root-password-file root.password", "server.key", "ca.pem",
                     "ca.crl", "archive: cannot write to", "data-dir: cannot write to data", "log-outputs: cannot write to logs", "jwt.key")


def test_an_expired_certificate_fails(tmp_path):
    certificate, key = Authority(str(tmp_path)).make("peer", "IP:127.0.0.1", age_days=9, until=time.time() - 3600)
    assert_each_once(check(tmp_path, f"--peer-cert-file={certificate}", f"--peer-key-file={key}")[0], "the peer certificate of this member has expired")


def test_all_mistakes_of_a_file_are_reported_at_once(tmp_path):
    errors, said = check_file(tmp_path, """peer-cert-allowed-cn: member
snapshot-cuont: 5
max-wals: many
heartbeat-interval: 900
log-level: loud
client-transport-security: {cert-fiel: a}
discovery-config: {client: {auth: {password:hunter2}}}
"\\e[2J": 1
""")
    assert_each_once(errors, '"peer-cert-allowed-cn" in line 1: did you mean allowed-cn under peer-transport-security?', "did you mean snapshot-count?",
                     "max-wals", "election-timeout[1000ms]", '"loud"', "did you mean cert-file?", '"password:..." in line 7', "in line 8")
    assert said.endswith("8 errors found in kvorum.yaml.\n")


@pytest.mark.parametrize("text", ["name: [", "discovery-config:\n client:\n  auth:\n   password: *hunter2"], ids=["syntax", "password"])
def test_a_file_that_is_not_yaml_gives_one_error(tmp_path, text):
    assert_each_once(check_file(tmp_path, text)[0], "invalid YAML: line")


def test_flags_and_variables_are_checked(tmp_path):
    errors, _ = check(tmp_path, "--name=a", ETCD_NAME="b", ETCD_DATADIR="d", ETCD_ROOT_PASSWORD=SECRET, ETCD_MAX_WALS="many")
    assert_each_once(errors, "ETCD_NAME=b", "did you mean ETCD_DATA_DIR?", '"ETCD_ROOT_PASSWORD"', "ETCD_MAX_WALS")
    assert_each_once(check(tmp_path, "--name=a", "--initial-cluster=b=http://127.0.0.1:2380")[0], 'couldn\'t find local name "a"')
    assert_each_once(check(tmp_path, "--listen-metrics-urls=http://localhost:2379,http://192.0.2.1:2381")[0], "both use", "192.0.2.1 is not an address")


def test_the_variables_of_kubernetes_are_no_errors(tmp_path):
    links = {"ETCD_SERVICE_HOST": "10.96.0.9", "ETCD_SERVICE_PORT": "2379", "ETCD_SERVICE_PORT_CLIENT": "2379", "ETCD_PORT": "tcp://10.96.0.9:2379",
             "ETCD_PORT_2379_TCP": "tcp://10.96.0.9:2379", "ETCD_PORT_2379_TCP_ADDR": "10.96.0.9", "ETCD_CLIENT_PORT": "tcp://10.96.0.8:2379"}
    assert not check(tmp_path, **links)[0]


def test_the_variables_of_other_programs_are_warnings(tmp_path):
    variables = {"ETCD_PORT": "2379", "ETCD_IMAGE": "example.org/etcd", "ETCD_STATIC_POD_VERSION": "7", "ETCD_MANAGER_DAILY_BACKUPS_RETENTION": "90d"}
    errors, said = check(tmp_path, **variables)
    assert not errors and all(name in said for name in variables)


def test_the_check_agrees_with_a_start(new_cluster):
    members = new_cluster([])
    port = cluster.free_port()
    for flag, entries, starts in [
        (f"--log-outputs=stderr,file://{members.folder}/by-url.log", [], True),
        (f"--listen-metrics-urls=http://127.0.0.1:{port},http://127.0.0.2:{port}", [], True),
        (f"--listen-metrics-urls=http://0.0.0.0:{port},http://127.0.0.1:{port}", [], False),
        (f"--listen-metrics-urls=http://localhost:{port},http://127.0.0.1:{port}", [], False),
        (f"--listen-metrics-urls=http://127.0.0.1:{port},http://127.0.0.1:{port}", [], True),
        (f"--listen-metrics-urls=unix://{members.folder}/missing/socket", [], False),
        ("--role=member", ["shadow"], False), ("--role=member", ["restoring"], False), ("--role=member", ["member", "proxy"], False),
    ]:
        member = members.new_member("kvorum", flags=[flag])
        for entry in entries:
            Path(member.directory, entry).mkdir(parents=True)
        member.start()
        wait_until(member.serves if starts else lambda member=member: not member.alive(), f"a member with {flag} and {entries} starts: {starts}")
        member.kill()
        assert (not check(members.folder, *member.process.args[1:])[0]) == starts, (flag, entries)
    assert Path(members.folder, "by-url.log").stat().st_size > 0


def test_certificates_are_verified_as_the_other_side_would(tmp_path):
    authority, url = Authority(str(tmp_path)), "https://127.0.0.1:2380"

    def only_for(purpose):
        authority.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=peer", "-CA", authority.file,
                          "-CAkey", authority.path("ca.key"), "-addext", "subjectAltName=IP:127.0.0.1", "-addext", f"extendedKeyUsage={purpose}",
                          "-keyout", authority.path(f"{purpose}.key"), "-out", authority.path(f"{purpose}.pem"))
        return authority.path(f"{purpose}.pem"), authority.path(f"{purpose}.key")

    def check_peer(pair, *flags, others=",b=https://127.0.0.2:2380"):
        return check(tmp_path, "--name=a", f"--initial-cluster=a={url}{others}", f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}",
                     f"--peer-cert-file={pair[0]}", f"--peer-key-file={pair[1]}", f"--peer-trusted-ca-file={authority.file}", *flags)

    good, elsewhere = authority.make("good", "IP:127.0.0.1"), authority.make("elsewhere", "IP:127.0.0.9")
    server, client = only_for("serverAuth"), only_for("clientAuth")
    assert "refuse" not in check_peer(good)[1]
    assert "refuse" not in check_peer(server, f"--peer-client-cert-file={client[0]}", f"--peer-client-key-file={client[1]}")[1]
    assert_each_once(check_peer(server)[0], "as a client: tls: failed to verify certificate: x509: certificate specifies an incompatible key usage")
    assert_each_once(check_peer(client)[0], f"at {url}")
    assert_each_once(check_peer(elsewhere)[0], "valid for 127.0.0.9, not 127.0.0.1")
    authority.revoke("good")
    for pair, flags, text in [(Authority(str(tmp_path), "other").make("foreign", "IP:127.0.0.1"), [], "unknown authority"),
                              (authority.make("early", "IP:127.0.0.1", age_days=-1), [], "not yet valid"),
                              (good, [f"--peer-crl-file={authority.crl}"], "revoked"), (good, ["--peer-cert-allowed-cn=member"], "authentication failed")]:
        errors, _ = check_peer(pair, *flags)
        assert errors and all(text in error for error in errors), errors
    errors, said = check_peer(elsewhere, others="")
    assert not errors and "warning: other members would refuse" in said, "a single member has no peers"
    for pair, is_refused in ((good, False), (elsewhere, True), (client, True)):
        errors, said = check(tmp_path, "--listen-client-urls=https://127.0.0.1:2379", "--advertise-client-urls=https://127.0.0.1:2379",
                             f"--cert-file={pair[0]}", f"--key-file={pair[1]}")
        assert not errors and ("warning: clients would refuse" in said) == is_refused, said


def test_the_source_of_a_restore_is_checked(tmp_path):
    errors, _ = check(tmp_path, "--join=127.0.0.1", "--join-trust-network", "--restore-from=bakup.db")
    assert_each_once(errors, "bakup.db: No such file")


def test_automatic_tls_generates_nothing(tmp_path):
    url = "https://localhost:2379"
    assert not check(tmp_path, "--auto-tls", "--peer-auto-tls", f"--listen-client-urls={url}", f"--advertise-client-urls={url}")[0]


def test_a_running_member_passes_and_names_what_it_ignores(new_cluster, tmp_path):
    members = new_cluster(["kvorum"])
    (member,) = members.members
    misspelled = ["ETCD_SNAPSHOT_COUNT" + "S" * count for count in (1, 2, 3)] + [f"ETCD_ELECTION_TIMEOUT{digit}" for digit in range(9)]
    member.environment = dict.fromkeys([*misspelled, "ETCD_SERVICE_HOST"], SECRET)
    members.start()
    assert not check(tmp_path, *member.process.args[1:])[0]
    said = Tool([member], members.folder).run("doctor", status=1)
    assert 'm1 ignores unknown variable "ETCD_SNAPSHOT_COUNTS": did you mean ETCD_SNAPSHOT_COUNT?' in said and "ignores 5 more settings" in said
    assert "ETCD_SERVICE_HOST" not in said and SECRET not in said
    wait_until(member.serves, "the member still serves")


def test_a_database_without_its_wal_is_an_error():
    with stored_files.unpacked("release-2.0.0") as folder:
        assert_each_once(check(folder, "--data-dir=m1", "--wal-dir=not-mounted")[0], "there is no WAL in not-mounted")


def test_a_file_that_the_member_cannot_use_is_an_error(new_cluster, tmp_path):
    launcher = ("setpriv", "--bounding-set=-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
    (member,) = new_cluster(["kvorum"], flags=["--snapshot-count=1"]).start().members
    folder = Path(member.directory, "member")
    wait_until(lambda: member.client().put("k", "v") and list(folder.glob("snap/*.snap")), "the member has saved a snapshot")
    member.terminate()
    (folder / "backend/lock.mdb").touch()

    def errors_without(permissions, path):
        mode = path.stat().st_mode
        path.chmod(mode & ~permissions)
        errors, _ = check(tmp_path, f"--data-dir={member.directory}", launcher=launcher)
        path.chmod(mode)
        return errors

    assert errors_without(0, folder) == []
    for name in (".", "snap", "backend", "wal", "kvorum.lock", "backend/data.mdb", "backend/lock", "backend/lock.mdb", max(folder.glob("wal/*.wal"))):
        assert_each_once(errors_without(0o222, folder / name), f"cannot write to {folder / name}:")
    for path in (folder / "identity", max(folder.glob("snap/*.snap"))):
        assert errors_without(0o222, path) == []
        assert_each_once(errors_without(0o444, path), f"cannot read {path}:")


def test_a_database_of_etcd_without_its_wal_is_an_error(new_cluster, tmp_path):
    (member,) = new_cluster(["etcd"]).start().members
    assert_each_once(check(tmp_path, f"--data-dir={member.directory}", "--wal-dir=not-mounted")[0], "there is no WAL in not-mounted")


def test_the_check_beside_a_running_member_changes_nothing(new_cluster):
    (member,) = new_cluster(["kvorum"]).start().members
    trace = subprocess.run(["strace", "-f", "-y", "-etrace=%file,%network,flock,ftruncate,fallocate", "-o/dev/stdout", cluster.KVORUM, "--check-config",
                            *member.process.args[1:]], capture_output=True, text=True, check=True).stdout
    assert "data.mdb" in trace and ".wal" in trace
    for word in ("O_WRONLY", "O_RDWR", "O_CREAT", " flock(", "truncate(", "fallocate(", " mkdir", " rename", " unlink", " listen("):
        assert word not in trace


def test_scripts_run_names_a_port_that_is_in_use(tmp_path):
    script = (Path(__file__).resolve().parents[3] / "scripts/run").read_text()
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        (tmp_path / "scripts").mkdir()
        (tmp_path / "scripts/run").write_text(script.replace("127.0.0.1:2379", f"127.0.0.1:{port}"))
        done = subprocess.run(["sh", tmp_path / "scripts/run", "--cluster"], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and f"port {port} is in use" in done.stderr
