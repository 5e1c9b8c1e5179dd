"""Each view of the console answers its question completely, in both languages and at each width."""

import base64
import os
import pathlib
import re

import calls
import pytest
from browser import browser
from console_clients import delete, put_many, repeating, writing
from tool import Tool

import cluster

pytestmark = pytest.mark.part("clients")

SOURCES = pathlib.Path(__file__).resolve().parents[3] / "src"
PAGE = SOURCES / "api" / "console" / "page"
CHINESE = re.compile("[\u4e00-\u9fff]")


@pytest.fixture(name="member")
def single_member(new_cluster) -> cluster.Member:
    return new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]


def put_bytes(client: cluster.Client, key: str, value: bytes) -> None:
    client.call("kv/put", {"key": cluster.text64(key), "value": base64.b64encode(value).decode()})


def test_a_lease_has_a_page_with_all_keys_and_the_exact_time(member) -> None:
    client = member.client()
    lease = client.call("lease/grant", {"TTL": 7200})["ID"]
    keys = [f"workers/{i}" for i in range(8)]
    for key in keys:
        client.put(key, "v", lease=lease)
    for other in range(1, 61):
        client.call("lease/grant", {"TTL": 600, "ID": other})
    with browser(member) as page, writing(member):
        page.open("#/keys/workers/7")
        page.click(".facts a", f"{int(lease):x}")
        assert page.wait("workers/7", ".all-keys").split() == keys
        left, _, granted = page.text(".lease-facts dd").split("\n")
        assert re.fullmatch(r"1 h 5\d min( \d+ s)?", left) and granted == "2 h", (left, granted)
        page.check_widths()

        page.click("main a", "All leases")
        page.wait("50 of 61 leases", "main")
        for text in ("WORKERS/5", f"{int(lease):x}"):
            page.type("#search", text)
            assert "and 5 more" in page.wait("of 2 h", "tbody") and page.count("tbody tr") == 1
        page.check_widths()
        page.type("#search", "nothing like it")
        page.wait("No lease was found", "main")
        page.check_quiet()


def test_a_full_prefix_is_named_and_its_refusals_are_counted(member) -> None:
    client = member.client()
    client.call("console/quotas", {"pattern": "*/", "max_keys": "10"})
    put_many(client, [(f"{team}/{i}", "v") for team in ("ann", "bob") for i in range(10)])
    calls.secure(member)
    ann = calls.login(member, "ann")
    put = {"key": cluster.text64("ann/more"), "value": ""}
    with browser(member) as page, repeating(lambda _: calls.call(member, "kv/put", put, ann), per_second=5):
        page.open("#/cluster")
        page.log_in("root", "root")
        assert "bob/" in page.wait("ann/", ".cause .quota-prefixes")
        page.check_widths()
        page.click(".quota-prefixes a", "ann/")
        shown = page.wait("is limited to 10 keys", ".prefix .quotas")
        assert "100%" in shown and "bob/" not in shown, shown
        page.check_widths()
        page.go("#/clients")
        page.find(".heaviest-clients tr:has([data-label=Refused] .tag.bad)", "user ann")
        assert "[overloaded]" not in Tool([member], os.path.dirname(member.directory)).run("--user=root:root", "doctor", status=1)

        page.go("#/keys/")
        page.choose(".account", "Log out")
        page.log_in("ann", "ann")
        assert "100%" in page.wait("ann/", ".quotas") and "bob" not in page.text()


def test_a_deleted_prefix_is_found_and_undone(member) -> None:
    client = member.client()
    put_many(client, [(f"teams/shop/{i}", "v") for i in range(30)] + [("teams/blog/1", "v")])
    calls.secure(member)
    root = calls.login(member, "root")
    # Like a controller, which deletes one key at a time.
    revisions = [int(calls.call(member, "kv/deleterange", {"key": cluster.text64(f"teams/shop/{i}")}, root)["header"]["revision"]) for i in range(30)]
    for _ in range(25):
        calls.call(member, "kv/put", {"key": cluster.text64("teams/shop/hot"), "value": ""}, root)
    with browser(member) as page:
        page.open()
        page.log_in("root", "root")
        page.type("#search", "SHOP")
        page.click(".found.deleted a", "teams/shop/ 30 keys")
        assert "root · " in page.wait("30 keys", ".deletions") and f"revision {revisions[0]}" in page.text(".deletions")
        assert page.count(".versions > li") == 20
        page.click(".change-list .button", "Show more")
        assert page.count(".versions > li") == 56
        page.click(".filters .choice", "Only deletions")
        assert page.count(".versions > li") == 30
        page.type(".filters [name=since]", str(revisions[-2]))
        assert page.count(".versions > li") == 2
        page.type(".filters [name=since]", "1h")
        page.type(".filters [name=user]", "ann")
        page.wait("No changes were found.", ".change-list")
        page.type(".filters [name=user]", "root")
        _, *arguments = page.text(".change-list .command code").split()
        assert arguments == ["changes", "--since", "1h", "--deleted", "--by", "root", "teams/shop/"]
        listed = Tool([member], os.path.dirname(member.directory)).run("--user=root:root", *arguments)
        assert "teams/shop/29" in listed and f"--deleted {revisions[0]}-{revisions[-1]}" in listed, listed
        page.check_widths()
        page.click(".deletions .button", "Undo")
        page.wait("30 restored. No other key changes.", "dialog")
        page.submit()
        page.wait("30 keys were rolled back", ".messages")
        page.check_quiet()


def test_older_changes_are_loaded_on_request(member) -> None:
    client = member.client()
    put_many(client, [(f"old/{i}", "v") for i in range(3)])
    delete(client, "old/", prefix=True)
    for i in range(300):
        put_many(client, [(f"noise/{j}", str(i)) for j in range(20)])
    with browser(member) as page:
        page.open("#/keys/?")
        page.click(".filters .choice", "Only deletions")
        page.wait("No changes were found.", ".change-list")
        page.wait("3 keys", ".deletions")
        page.click(".change-list .button", "Look further back")
        page.wait("and 2 more keys", ".versions")
        revision = client.put("last", "v")
        client.call("kv/compaction", {"revision": revision})
        page.wait(f"The changes up to revision {revision} have been compacted.", ".change-list")
        page.wait_gone(".deletions")


def test_large_transactions_are_loaded_in_bounded_steps(member) -> None:
    client = member.client()
    folder = "x" * 2000
    revisions = 200
    for i in range(revisions):
        put_many(client, [(f"{folder}/{j}", str(i)) for j in range(100)])
    with browser(member) as page:
        page.open("#/keys/?")
        while "Show more" in page.until(lambda: page.count(".versions > li") and page.text(".change-list"), "the changes"):
            page.click(".change-list .button", "Show more")
        shown = page.count(".versions > li")
        assert shown < revisions / 2 and f"This list goes back to revision {revisions + 2 - shown}." in page.text(".change-list")
        page.click(".change-list .button", "Look further back")
        page.until(lambda: page.count(".versions > li") > shown, "older changes")
        listed = [int(number) for number in re.findall(r"revision (\d+)", page.text(".versions"))]
        assert listed == list(range(revisions + 1, revisions + 1 - len(listed), -1))


def test_every_difference_shows_and_a_copy_is_complete(member) -> None:
    client = member.client()
    binary = bytes(range(256)) * 20
    put_bytes(client, "binary", binary + b"\x01")
    put_bytes(client, "binary", binary + b"\x02")
    client.put("json", '{"a": 1}')
    client.put("json", '{"a":  1}')
    with browser(member) as page:
        page.driver.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite", "clipboardSanitizedWrite"]})
        page.open("#/keys/json")
        page.click(".version-line", "now")
        assert '+{"a":  1}' in page.wait("differ only in white space", ".version-details")
        page.go("#/keys/binary")
        page.wait("bytes", ".value-head")
        page.click(".version-line", "now")
        assert "-001400  01" in page.wait("+001400  02", ".difference")
        page.choose(".key-header [aria-haspopup]", "Copy the value")
        page.wait("Copied.", ".messages")
        assert bytes.fromhex(page.run("return navigator.clipboard.readText()")) == binary + b"\x02"


def test_a_history_shows_the_true_versions(member) -> None:
    client = member.client()
    revisions = [client.put("compacted", str(i)) for i in range(1, 11)]
    client.call("kv/compaction", {"revision": revisions[7], "physical": True})
    for count in (21, 45):
        for i in range(count):
            client.put(f"versions-{count}", str(i))
    for letter in "ab":
        client.put("large", f"{letter}\n" + "x" * 1_100_000)
    with browser(member) as page:
        page.open("#/keys/compacted")
        page.wait("Older versions have been compacted.", ".history")
        assert page.text(".version-line .verb").split() == ["now", "changed", "changed"]
        page.go("#/keys/versions-21")
        assert page.wait("created", ".version-line .verb").split() == ["now", *["changed"] * 19, "created"]
        page.go("#/keys/versions-45")
        for shown in (20, 40):
            page.until(lambda shown=shown: page.count(".version-line") == shown, f"{shown} versions")
            page.click(".history .button", "Show older versions")
        page.wait("created", ".history")
        client.put("versions-45", "45")
        assert page.wait("45", ".preview").split() == [str(i) for i in reversed(range(46))]
        page.go("#/keys/large")
        page.wait("1.1 MB", ".facts")
        page.click(".version .button", "Restore")
        page.until(lambda: "Comparing" not in page.wait("+a", "dialog"), "the preview")
        page.submit()
        cluster.wait_until(lambda: client.get("large").startswith("a"), "the value is back")


def test_a_busy_client_ranks_above_the_console(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 2, flags=["--bcrypt-cost=4"]).start()
    member, other = members.members
    calls.secure(member)
    ann = calls.login(member, "ann")
    get = {"key": cluster.text64("ann/key")}
    with browser(member) as page:
        page.open("#/clients")
        page.log_in("root", "root")
        assert page.find("main .others a", "m2").get_attribute("href") == f"http://{other.endpoint}/console/#/clients"
        with repeating(lambda _: calls.call(member, "kv/range", get, ann), per_second=36):
            page.wait("user ann", ".heaviest-clients tbody tr:first-child")
            page.wait_for_requests("console/clients", 3)
            assert "user ann" in page.text(".heaviest-clients tbody tr:first-child")


def test_the_latency_of_writes_is_broken_down(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3).start()
    with browser(members.members[0]) as page, writing(members.members[1]):
        page.open("#/cluster")
        page.until(lambda: " ms" in page.text(".latency tr:nth-child(2) [data-label=WAL]"), "the time in the WAL of m2")
        assert page.text(".latency th").split() == ["Name", "Read", "Write", "Admission", "WAL", "Replication", "Applying"]
        page.check_widths()


@pytest.mark.parametrize("language", ["en", "zh"])
def test_each_view_fits_and_names_its_controls(new_cluster, language) -> None:
    members = new_cluster(["kvorum"] * 3).start()
    client = members.any_client()
    name = "long-" * 30
    client.put(f"{name}/key", "v", lease=client.call("lease/grant", {"TTL": 600, "ID": 1})["ID"])
    client.call("auth/user/add", {"name": name, "password": "pw"})
    client.call("auth/role/add", {"name": name})
    client.call("auth/role/grant", {"name": name, "perm": {"key": cluster.text64(name)}})
    client.call("console/pause", {"pause": True})
    members.members[2].kill()
    views = {"#/keys/": ".changes", f"#/keys/{name}/key": ".history", f"#/keys/?{name}/": ".versions", "#/leases": "tbody", "#/leases/1": ".all-keys",
             "#/watches": ".nothing", "#/users": ".roles", "#/backups": ".command", "#/clients": "tbody", "#/cluster": ".autopilot"}
    with browser(members.members[0]) as page:
        page.open()
        page.use_language(language)
        for place, selector in views.items():
            page.go(place)
            page.find(selector)
            page.check_widths()
        page.resize(800)
        for control in page.driver.find_elements("css selector", ".top a, .top button"):
            assert control.accessible_name and (control.get_attribute("title") or control.text or "brand" in control.get_attribute("class"))
        card = page.find(".cause", "member-unreachable", "return [...found.querySelectorAll('.finding > :last-child, .remedy')].map((e) => e.innerText)")
        assert [bool(CHINESE.search(text)) for text in card[:2]] == [language == "zh"] * 2 and "m3 is unreachable" in "".join(card), card
        page.check_quiet("Failed to load resource")


def test_every_text_is_translated() -> None:
    used = set()
    for path in PAGE.glob("*.js"):
        source = path.read_text(encoding="utf-8")
        used |= set(re.findall(r"\bt\('(.*?)'[,)]", source))
        used |= {text for pair in re.findall(r"counted\([^']*'(.*?)',\s*'(.*?)'", source) for text in pair}
    translated = dict(re.findall(r"^  '(.*?)': '(.+)',$", (PAGE / "zh.js").read_text(encoding="utf-8"), re.MULTILINE))
    assert len(used) > 100 and used <= set(translated), used - set(translated)
    assert not [text for text in used if set(re.findall(r"\{\w+\}", text)) != set(re.findall(r"\{\w+\}", translated[text]))]


def test_every_problem_code_has_a_chinese_title_and_remedy() -> None:
    codes = re.findall(r'X\(k\w+, "([a-z-]+)"', (SOURCES / "node" / "health" / "problem.h").read_text(encoding="utf-8"))
    rows = re.findall(r"^  '([a-z-]+)': \['(.+)', '(.+)'\],$", (PAGE / "zh_problems.js").read_text(encoding="utf-8"), re.MULTILINE)
    assert len(codes) > 40 and {code for code, title, remedy in rows if CHINESE.search(title) and CHINESE.search(remedy)} == set(codes)
