"""The console in a real browser, against real clusters: each view, concurrent changes, a failed member, an expired login,
many keys, and keys that look like markup."""

import base64
import contextlib
import gzip
import http.client
import json
import os
import pathlib
import re
import select
import socket
import socketserver
import subprocess
import tempfile
import threading
import time

import calls
import pytest
import secure
from browser import TIMEOUT_SECONDS, Browser, Keys, browser
from shadows import SHADOW, Shadow
from tool import Tool

import cluster

pytestmark = pytest.mark.part("clients")

MANY_KEYS = int(os.environ.get("KVORUM_CONSOLE_KEYS", "20000"))
FIRST_VIEW_BYTES = 100_000


def fill(client: cluster.Client) -> None:
    """Writes the data of a small shop."""
    services = ["catalog", "checkout", "mail", "payments", "search"]
    for stage in ("prod", "staging"):
        for service in services:
            client.put(f"config/{stage}/{service}/log", "level: info\nformat: json\n")
            client.put(f"config/{stage}/{service}/replicas", "3")
    for i in range(60):
        client.put(f"services/{services[i % 5]}/10.0.{i % 7}.{i}:8080", json.dumps({"zone": "ab"[i % 2]}))
    for limit in (300, 500, 800):
        client.put("config/prod/checkout/limits", json.dumps({"requests_per_second": limit, "burst": 50, "timeout": "2s"}))
    client.put("feature-flags", "new-cart,dark-mode")


@pytest.mark.time_limit(400)
def test_an_operator_finds_out_and_undoes(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3)
    members.start()
    client = members.any_client()
    fill(client)
    with browser(members.members[0]) as page:
        # The overview shows the leader, the largest prefix and the latest changes.
        page.open()
        leader = members.leader().name
        page.wait(f"{leader} is the leader", ".summary")
        assert page.wait("services/", ".biggest").split("\n")[0] == "services/"
        assert page.wait("feature-flags", ".changes").split("\n")[:2] == ["created", "feature-flags"]

        # An overwritten value can be restored.
        page.click(".changes a", "config/prod/checkout/limits")
        page.wait("800", ".key-body")
        page.click(".version-line", "now")
        page.wait('-  "requests_per_second": 500', ".difference")
        page.click(".version:has(.preview) .button", "Restore")
        page.wait('+  "requests_per_second": 500', "dialog")
        page.until(lambda: "Comparing" not in page.text("dialog"), "the preview is ready")
        page.submit()
        cluster.wait_until(lambda: "500" in client.get("config/prod/checkout/limits"), "the value is back")
        page.wait("500", ".key-body")

        # A key's URL expands the tree down to the key.
        page.open("#/keys/config/prod/checkout/limits")
        page.find(".row[aria-expanded=true]", "config/")
        page.find(".row[aria-selected=true]", "limits")
        page.wait("500", ".key-body")

        # Other clients' changes appear without a reload.
        client.put("config/prod/checkout/limits", "42")
        page.wait("42", ".key-body")
        client.put("new/key", "1")
        page.wait("new/", ".tree")

        edit_while_others_do(page, client)
        search_and_delete(page, client)
        each_view_at_each_width(page)
        a_member_joins_by_the_steps_shown(page, members)
        page.check_quiet()
        members_die(page, members)


def edit_while_others_do(page: Browser, client: cluster.Client) -> None:
    client.put("notes", "one\r\ntwo\r\n")
    page.go("#/keys/notes")
    page.click(".key-header .button", "Edit")
    page.find("textarea").send_keys("zero ")
    client.put("notes", "one\r\nTWO\r\n")
    page.wait("changed while you were editing", ".conflict")
    assert "TWO" in page.text(".conflict .difference")
    page.click(".conflict .button", "Keep editing mine")
    page.find("textarea").send_keys(Keys.CONTROL, Keys.ENTER)
    cluster.wait_until(lambda: client.get("notes") == "zero one\r\ntwo\r\n", f"saved: {client.get('notes')!r}")

    # Renaming keeps the value, and does not overwrite an existing key.
    page.click(".key-header .icon-button[aria-haspopup]")
    page.click(".menu button", "Rename the key")
    page.type("dialog input", "feature-flags")
    assert "kvorumctl mv notes feature-flags" in page.text("dialog code")
    page.click("dialog footer .button", "Rename")
    page.wait("A key with this name already exists.", "dialog")
    page.type("dialog input", "old-notes")
    page.click("dialog footer .button", "Rename")
    page.wait("old-notes", ".key-header")
    assert client.get("notes") is None and client.get("old-notes") == "zero one\r\ntwo\r\n"

    # A binary value is edited as bytes, and keeps the lease.
    lease = client.call("lease/grant", {"TTL": "600"})["ID"]
    client.call("kv/put", {"key": cluster.text64("bytes"), "value": base64.b64encode(b"\x00\xff").decode(), "lease": lease})
    page.go("#/keys/bytes")
    page.wait("00 ff", ".value")
    page.click(".key-header .button", "Edit")
    page.type("textarea", "00 AD")
    page.click(".editor-actions .button", "Save")
    page.wait("00 ad", "pre.value")
    stored = client.call("kv/range", {"key": cluster.text64("bytes")})["kvs"][0]
    assert base64.b64decode(stored["value"]) == b"\x00\xad" and stored["lease"] == lease, stored


def search_and_delete(page: Browser, client: cluster.Client) -> None:
    page.go("#/keys/")
    page.press("/")
    page.press("CHECKout")
    page.wait("config/staging/checkout/log", ".found")
    page.press(Keys.ESCAPE)
    page.click(".row", "services/")
    page.click(".prefix-bar .button", "Delete")
    page.wait("60 keys will be deleted", "dialog")
    page.type("dialog input", "59")
    page.click("dialog footer .button", "Delete")
    page.wait("This is not the number of keys.", "dialog")
    assert len(client.prefix("services/")) == 60
    page.type("dialog input", "60")
    page.click("dialog footer .button", "Delete")
    cluster.wait_until(lambda: not client.prefix("services/"), "the keys are deleted")
    page.wait("60 keys were deleted", ".messages")

    # The command for a key that looks like an option works as shown.
    client.put("-rf", "1")
    page.go("#/keys/-rf")
    page.click(".key-header .icon-button[aria-haspopup]")
    page.click(".menu button", "Delete the key")
    command = page.text("dialog code")
    page.press(Keys.ESCAPE)
    path = f"{os.path.dirname(cluster.KVORUM)}:{os.environ['PATH']}"
    subprocess.run(["bash", "-c", command], check=True, env={"PATH": path, "ETCDCTL_ENDPOINTS": page.member.endpoint})
    assert client.get("-rf") is None, command


def each_view_at_each_width(page: Browser) -> None:
    views = {"#/keys/": "Latest changes", "#/keys/old-notes": "History", "#/cluster": "Requests per second", "#/leases": "Revoke",
             "#/watches": "Clients that watch", "#/users": "Turn authentication on", "#/backups": "Download a snapshot"}
    for place, text in views.items():
        page.go(place)
        page.wait(text, "main")
        page.check_widths()


def a_member_joins_by_the_steps_shown(page: Browser, members: cluster.Cluster) -> None:
    joining = members.new_member("kvorum")
    page.go("#/cluster")
    page.click(".page header .button", "Add a member")
    page.type("dialog input", joining.name)
    page.type("dialog input[type=url]", joining.peer_url)
    page.press(Keys.ENTER)
    command = page.wait("--initial-cluster-state existing", "dialog code")
    command = command.replace("http://127.0.0.1:2379", f"http://{joining.endpoint}").replace("kvorum", cluster.KVORUM, 1)
    with open(joining.log_path, "ab") as log:
        joining.process = subprocess.Popen(["sh", "-c", f"exec {command}"], cwd=members.folder, stdout=log, stderr=log)
    page.click("dialog .button", "Promote to voter")
    page.wait(f"{joining.name} is now a member.", ".messages")
    page.click(f"[aria-label='Actions for {joining.name}']")
    page.click(".menu button", "Remove this member")
    page.click("dialog footer .button", "Remove")
    assert cluster.wait_until(lambda: joining.process.poll() is not None, "the removed member ends", TIMEOUT_SECONDS)
    members.members.remove(joining)


def test_a_cluster_that_runs_itself_says_what_it_does(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3)
    for member in members.members:
        member.start(found_by=["--join", ",".join(one.peer_url for one in members.members), "--zone", "<b>a"])
    members.wait_ready()
    with browser(members.members[0]) as page:
        page.open()
        page.click("nav a", "Cluster")
        page.wait("Autopilot is on", ".autopilot")
        page.wait("<b>a", ".members")
        cluster.wait_until(lambda: page.text(".members").count("yes") == 3, "each member may stop", TIMEOUT_SECONDS)
        members.members[2].kill()
        page.wait("waiting for m3 to recover", ".autopilot")
        assert "yes" not in page.text(".members tr:not(.down)")
        page.check_widths()
        page.click(".autopilot button", "Pause")
        page.submit()
        page.wait("Autopilot is paused", ".autopilot")
        page.wait("kvorumctl resume", ".cause.warning code")


def test_a_shadow_is_read_only_and_restores_by_revision(new_cluster, tmp_path) -> None:
    members = new_cluster(["etcd"]).start()
    with Shadow(members, [*SHADOW, f"--archive={tmp_path}"]) as shadow, browser(shadow.member) as page:
        page.open()
        assert "kvorumctl shadow report" in page.wait("read-only shadow", ".banner")
        assert "writable" not in shadow.member.client().call("console/session", {})
        page.click("nav a", "Backups")
        page.wait("Every revision from 1 to 1 can be restored")
        assert "--to-revision" in page.text() and "--to-time" not in page.text()


def test_a_lost_majority_is_explained(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3)
    survivor, *lost = members.start().members
    with browser(survivor) as page:
        page.open()
        page.wait("is the leader", ".summary")
        for member in lost:
            member.kill()
        page.wait("lost quorum", ".banner.bad")
        page.click(".banner a", "What to do")
        page.wait("Restart the failed members with their existing data directories", ".cause.bad")
        page.wait("Unreachable: m2, m3", "header")
        assert page.text("tr.down .member-name strong").split() == ["m2", "m3"] and not page.text("tr.down .swatch")
        page.check_widths()
        lost[0].start()
        cluster.wait_until(lambda: "lost quorum" not in page.text(), "the problem is gone", TIMEOUT_SECONDS)


def test_problems_are_those_of_doctor(new_cluster) -> None:
    members = new_cluster([], flags=["--quota-backend-bytes=4000000"])
    for name in ("m1", "m2", "`m3`<i>"):
        members.new_member("kvorum", name)
    members.start()
    tool = Tool(members.members, members.folder)
    client = members.any_client()
    with pytest.raises(cluster.Refused, match="space exceeded"):
        for i in range(100):
            client.put(f"big/{i}", base64.b64encode(os.urandom(150_000)).decode())

    def paragraph_of_doctor() -> list[str]:
        """The lines about the full database, without notes, the backticks of the remedy, and the codes."""
        found = next((part for part in tool.run("doctor", status=1).split("\n\n") if "[nospace-alarm]" in part), "")
        lines = re.sub(r" \[[a-z-]+\]", "", found).splitlines()
        return [line.strip().replace("`", "") if line.startswith(" ") else line.split(": ", 1)[1]
                for line in lines if not line.startswith("note")]

    with browser(members.members[0]) as page:
        page.resize(1280, 500)
        page.open("#/cluster")
        page.wait("`m3`<i> uses", ".cause.bad .finding")
        cluster.wait_until(lambda: page.text(".cause.bad :is(.finding > :last-child, .remedy p)").split("\n") == paragraph_of_doctor(),
                           "the console says what doctor says", TIMEOUT_SECONDS)
        assert set(page.text(".cause.bad .tag").split()) == {"critical", "warning"}
        assert "1 critical problem" in page.text(".counts") and page.text(".light.bad + span small") == "Alarm"
        assert "kvorumctl alarm disarm" in page.text(".remedy code").split("\n") and not page.text(".finding code")
        assert page.find(".members", then="return found.getBoundingClientRect().bottom") < 500
        table = page.text(".members")
        assert table.count("healthy") == 3 and table.count("voter") == 2 and table.count("of 4.0 MB") == 3, table
        page.check_widths()

        tool.run("settings", "set", "quota-backend-bytes", "1GB")
        page.click(".cause .button", "Clear the alarm")
        page.click("dialog footer .button", "Clear")
        cluster.wait_until(lambda: not page.text(".cause.bad") and not tool.run("alarm", "list"), "all alarms are cleared", TIMEOUT_SECONDS)
        page.check_quiet()


def test_a_prefix_is_measured_exported_and_undone() -> None:
    with cluster.Cluster(["kvorum"]) as members, tempfile.TemporaryDirectory() as downloads:
        tool = Tool(members.start().members, members.folder)
        client = members.any_client()
        pairs = [{"key": f"p{i:04}/k", "value": "v"} for i in range(1500)]
        pairs += [{"key": f"zoo/{i % 2}/{i}", "value": "x" * (300 + i % 2 * 300)} for i in range(100)]
        pairs += [{"key": "zoo/bin", "value_base64": "AP8="}, {"key": "zoo/leased", "value": "ä", "ttl": 600}]
        tool.run("import", "-", text=json.dumps(pairs))
        exported = [json.loads(line) for line in tool.run("export", "zoo/").splitlines()]

        def downloaded(name: str) -> bytes:
            path = pathlib.Path(downloads, name)
            return cluster.wait_until(lambda: path.exists() and path.read_bytes(), f"{name} is there")

        with browser(members.members[0]) as page:
            page.download_to(downloads)
            page.open()
            assert page.wait("zoo/", ".biggest").split("\n")[0] == "zoo/"
            page.click(".biggest a", "zoo/")
            page.wait("102", ".prefix .figures")
            assert page.wait("zoo/0/", ".prefix .biggest").split("\n")[0] == "zoo/1/"
            page.click(".prefix .button", "Export")
            submit = page.find("dialog .button.primary")
            color = submit.value_of_css_property("background-color")
            page.point_at(submit)
            assert submit.value_of_css_property("background-color") == color, "its label can be read under the pointer"
            submit.click()
            assert [json.loads(line) for line in downloaded("zoo.jsonl").splitlines()] == exported

            tool.run("del", "--prefix", "zoo/")
            client.put("zoo/new", "1")
            page.wait("new", ".prefix .versions")
            page.click(".prefix .versions .version:nth-child(2) .button", "Undo")
            page.select("choice", "all")
            page.wait("1 deleted, 102 restored, 0 changed", "dialog")
            client.put("zoo/0/0", "theirs")
            page.driver.execute_script("performance.clearResourceTimings()")
            page.click("dialog footer .button", "Undo")
            page.wait("102 keys were rolled back", ".messages")
            holds = "return performance.getEntriesByType('resource').filter((one) => one.name.endsWith('/history/hold'))"
            assert set(page.driver.execute_script(holds + ".map((one) => one.responseStatus)")) == {200}
            page.wait("1 key was changed in the meantime", "dialog")
            page.press(Keys.ESCAPE)
            exported[0]["value"] = "theirs"
            assert [json.loads(line) for line in tool.run("export", "zoo/").splitlines()] == exported
            page.check_widths()

            page.go("#/keys/zoo/bin")
            page.click(".value-head .button", "Download")
            assert downloaded("bin") == b"\0\xff"
            page.check_quiet()


def test_history_counts_for_the_largest_prefixes_and_keys() -> None:
    with cluster.Cluster(["kvorum"]) as members, browser(members.start().members[0]) as page:
        client = members.any_client()
        client.put("/registry/pods/a", "x" * 5000)
        for _ in range(101):
            client.put("/registry/configmaps/team/<b>hot", "x" * 1000)
        page.open()
        name, sizes = page.wait("hot", ".biggest").split("\n")[:2]
        assert name == "/registry/configmaps/team/<b>hot" and "of history" in sizes, (name, sizes)
        page.go("#/keys/?/registry/")
        assert page.wait("pods/", ".prefix .biggest").split("\n")[0] == "/registry/configmaps/"
        page.wait("History", ".prefix .figures")
        page.check_widths()
        page.check_quiet()


def test_one_slow_response_does_not_freeze_a_prefix() -> None:
    with cluster.Cluster(["kvorum"]) as members, browser(members.start().members[0]) as page:
        client = members.any_client()
        for key in ("zoo/first", "zoo/second", "other/key"):
            client.put(key, "1")
        page.open()
        page.wait("zoo/", ".biggest")
        # The next count takes a minute by the page's clock.
        page.driver.execute_script("""
          const [send, now] = [fetch, performance.now.bind(performance)];
          window.fetch = (url, options) => {
            if (String(url).endsWith('/usage')) performance.now = () => now() + 60000;
            return send(url, options);
          };""")
        page.click(".biggest a", "zoo/")
        page.wait("second", ".prefix .biggest")
        client.put("zoo/third", "1")
        page.wait("third", ".prefix .biggest")


def members_die(page: Browser, members: cluster.Cluster) -> None:
    page.go("#/cluster")
    page.wait("All members are reachable", "main")
    follower = next(member for member in members.followers() if member is not page.member)
    follower.kill()
    page.wait(f"Unreachable: {follower.name}", "main")
    page.wait("2 of 3 members reachable", ".summary")
    page.member.kill()
    page.wait("is unreachable. Trying again", ".banner")
    other = next(member for member in members.members if member.alive())
    assert f"http://{other.endpoint}/console/#/cluster" in page.driver.execute_script(
        "return [...document.querySelectorAll('.banner a')].map((link) => link.href)")
    # One member of three has no leader, and shows local data.
    known = other.client().call("history/changes", {"key": cluster.text64("old-notes"), "serializable": True}, timeout=5)
    assert known["changes"]
    for member in (follower, page.member):
        member.start(members.initial_cluster())
    page.wait("All members are reachable", "main")
    cluster.wait_until(lambda: page.text(".banner") == "", "the banner is gone", TIMEOUT_SECONDS)


def test_users_see_what_is_theirs_until_their_login_ends(new_cluster) -> None:
    members = new_cluster(["kvorum"])
    members.start()
    client = members.any_client()
    for key in ("blue/1", "blue/2", "green/1", "red/1"):
        client.put(key, "x")
    for name, ranges in (("root", []), ("ann", ["blue/", "green/"])):
        client.call("auth/user/add", {"name": name, "password": "pw"})
        client.call("auth/role/add", {"name": name})
        client.call("auth/user/grant", {"user": name, "role": name})
        for key in ranges:
            client.call("auth/role/grant", {"name": name, "perm": {
                "permType": "READ", "key": cluster.text64(key), "range_end": cluster.text64(key[:-1] + "0")}})
    client.call("auth/enable", {})
    with browser(members.members[0]) as page:
        page.open()
        page.wait("Log in", "dialog")
        assert page.driver.execute_script("return document.querySelector('nav, main > *')") is None
        page.type("dialog input[name=username]", "ann")
        page.type("dialog input[name=password]", "wrong")
        page.click("dialog footer .button")
        page.wait("User or password is wrong.", "dialog")
        page.log_in("ann", "pw")
        assert page.wait("green/", ".tree").split() == ["blue/", "2", "green/", "1"]
        assert "red" not in page.text()
        page.wait("green/1", ".changes")
        page.go("#/clients")
        page.wait("Only administrators can see the clients.", "main")
        page.go("#/keys/red/1")
        page.wait("Your roles do not allow this.", ".key")
        page.go("#/keys/blue/1")
        page.wait("History", ".key")
        assert "Edit" not in page.text(".key"), "she may not write"

        # A new password ends all of ann's sessions. The page reports this, and then resumes in the same view.
        as_root(client, "auth/user/changepw", {"name": "ann", "password": "new"})
        page.wait("Your session has expired.", "dialog")
        page.log_in("ann", "new")
        cluster.wait_until(lambda: "Log in" not in page.text(), "logged in again", TIMEOUT_SECONDS)
        page.wait("History", ".key")
        cookies = page.driver.get_cookies()
        assert not cookies, cookies


def as_root(client: cluster.Client, path: str, body: dict[str, str]) -> None:
    token = client.call("auth/authenticate", {"name": "root", "password": "pw"})["token"]
    connection = client.connect(timeout=10)
    connection.request("POST", f"/v3/{path}", json.dumps(body), {"Authorization": token})
    assert connection.getresponse().status == 200


HOSTILE = "<img src=x onerror=document.title='taken'>"


def kubernetes_object() -> bytes:
    """A pod in the API server's storage format: a type and the encoded object."""
    def part(number: int, content: bytes) -> bytes:
        return bytes([number << 3 | 2, len(content)]) + content

    metadata = part(1, b"web-0") + part(3, b"shop")
    return b"k8s\0" + part(1, part(1, b"v1") + part(2, b"Pod")) + part(2, part(1, metadata) + part(2, b""))


def test_keys_and_values_are_text(new_cluster) -> None:
    members = new_cluster(["kvorum"])
    members.start()
    client = members.any_client()
    names = [f"a/{HOSTILE}", "a/javascript:alert(1)", "a/\u202eevil", "a/ü 中文 #?%41&", "a/\n\x00", "a//", "a/" + "long" * 300,
             "a/__proto__", "a/../../b"]
    for name in names:
        client.put(name, f"{HOSTILE}\n</textarea><script>document.title='taken'</script>")
    with browser(members.members[0]) as page:
        page.open()
        shown = page.wait(HOSTILE, ".tree")
        assert "\\u{202e}evil" in shown and "\\x0a\\x00" in shown and "\u202e" not in shown, shown
        for i in range(1, len(names) + 1):
            page.go("#/keys/")
            page.click(f".changes li:nth-child({i}) a")
            page.wait("<script>", "pre.value")
            page.click(".key-header .button", "Edit")
            page.wait("Save", ".key")
            page.press(Keys.ESCAPE)
        client.call("kv/put", {"key": cluster.text64("pod"), "value": base64.b64encode(kubernetes_object()).decode()})
        page.go("#/keys/pod")
        shown = page.wait("kind: Pod", "pre.value")
        assert "apiVersion: v1\n" in shown and "  name: web-0\n  namespace: shop" in shown, shown
        assert "Edit" not in page.text(".key-header"), "it would be broken as text"
        page.check_widths()
        assert page.driver.title == "Keys · Kvorum"
        page.check_quiet()


def test_the_heaviest_clients_are_named_as_text(new_cluster) -> None:
    members = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"])
    member = members.start().members[0]
    calls.secure(member)
    root = calls.login(member, "root")
    calls.call(member, "auth/user/add", {"name": HOSTILE, "password": HOSTILE}, root)
    calls.call(member, "auth/user/grant", {"user": HOSTILE, "role": "ann"}, root)
    put = {"key": cluster.text64("ann/<b>\u202e\n/1"), "value": cluster.text64("x" * 500_000)}
    calls.call(member, "kv/put", put, calls.login(member, HOSTILE))
    with browser(member) as page:
        page.open("#/clients")
        page.type("dialog input[name=username]", "root")
        page.type("dialog input[name=password]", "root")
        page.click("dialog footer .button")
        prefix = "ann/<b>\\u{202e}\\x0a/"
        row = page.find(".heaviest-clients tr", f"user {HOSTILE}", "return found.innerText")
        assert f"Main prefix {prefix}" in row and "kB written in total" in row, row
        page.wait(prefix, ".heaviest-prefixes")
        calls.call(member, "kv/put", put | {"key": cluster.text64("later/1")}, root)
        page.wait("later/", ".heaviest-prefixes")
        page.check_widths()
        assert page.driver.title == "Clients · Kvorum"
        page.check_quiet()


def test_many_keys_take_no_longer(new_cluster) -> None:
    members = new_cluster(["kvorum"])
    members.start()
    client = members.any_client()
    operations = 100
    for begin in range(0, MANY_KEYS, operations):
        client.call("kv/txn", {"success": [{"request_put": {
            "key": cluster.text64(f"many/{i % 50:02}/key-{i:07}"), "value": "eA=="}} for i in range(begin, begin + operations)]})
    with browser(members.members[0]) as page:
        begun = time.monotonic()
        page.open()
        page.wait("many/", ".tree")
        opened = time.monotonic()
        page.click(".row", "49/")
        page.wait(f"key-{MANY_KEYS - 1 if MANY_KEYS < 10000 else 49:07}", ".tree")
        listed = time.monotonic()
        page.type("#search", f"EY-{MANY_KEYS - 1:07}")
        page.wait(f"many/49/key-{MANY_KEYS - 1:07}", ".found")
        page.wait("1 found in", ".search-status")
        found = time.monotonic()
        print(f"{MANY_KEYS} keys: opened in {opened - begun:.2f} s, a level in {listed - opened:.2f} s, "
              f"found in {found - listed:.2f} s")
        assert len(page.driver.find_elements("css selector", ".row")) < 1000


def test_the_page_is_small_and_strict() -> None:
    with cluster.Cluster(["kvorum"] * 1) as members:
        members.start()
        connection = http.client.HTTPConnection("127.0.0.1", members.members[0].client_port, timeout=10)

        def get(path: str, **headers: str) -> tuple[int, dict[str, str], bytes]:
            connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
            response = connection.getresponse()
            return response.status, {name.lower(): value for name, value in response.getheaders()}, response.read()

        assert get("/console")[1]["location"] == "/console/"
        status, headers, body = get("/console/", accept_encoding="gzip")
        assert status == 200 and headers["content-encoding"] == "gzip"
        policy = headers["content-security-policy"]
        assert "default-src 'none'" in policy and "unsafe" not in policy and "frame-ancestors 'none'" in policy
        assert headers["x-frame-options"] == "DENY" and headers["x-content-type-options"] == "nosniff"
        assert "access-control-allow-origin" not in headers, headers
        assert get("/console/", if_none_match=headers["etag"])[0] == 304
        page = gzip.decompress(body).decode()
        assert get("/console/")[2].decode() == page
        assert "<style" not in page and "javascript:" not in page
        assert get("/console/nothing")[0] == 404 and get("/console/../console/x")[0] in (307, 404)

        with browser(members.members[0]) as view:
            view.open()
            view.wait("Largest prefixes")
            sizes = view.driver.execute_script("""return performance.getEntriesByType('resource')
              .filter((entry) => entry.name.includes('/console/')).map((entry) => entry.transferSize)""")
            first = len(body) + sum(sizes)
            assert len(sizes) > 5 and first < FIRST_VIEW_BYTES, f"{first} bytes: {sizes}"
            print(f"first view: {first} bytes, {view.driver.execute_script('return Math.round(performance.now())')} ms")

        member = members.members[0]
        member.kill()
        member.start(extra=["--console=false"])
        members.wait_ready()
        connection.close()
        assert get("/console/")[0] == 404


def test_a_certificate_is_a_login_but_not_for_other_sites() -> None:
    with secure.SecureCluster(["kvorum"], flags=["--cors=*"]) as members:
        members.start()
        client = members.any_client()
        for name in ("root", "client"):
            client.call("auth/user/add", {"name": name, "password": "pw"})
        client.call("auth/role/add", {"name": "root"})
        client.call("auth/user/grant", {"user": "root", "role": "root"})
        client.call("auth/enable", {})
        endpoint = members.members[0].endpoint

        def user(**headers: str) -> str:
            connection = client.connect(timeout=10)
            connection.request("POST", "/v3/console/session", "{}", headers)
            return json.loads(connection.getresponse().read()).get("user", "")

        assert user() == "client"
        assert user(Origin=f"https://{endpoint}") == "client", "as the console sends it"
        assert user(Origin="https://elsewhere.example") == ""
        assert user(Origin="null") == ""


@contextlib.contextmanager
def presenting_the_certificate(member: secure.SecureMember):
    """Yields the address of a relay that presents the client certificate. Chromium would ask a person to choose one."""
    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            address = ("127.0.0.1", member.client_port)
            with contextlib.suppress(OSError), member.context.wrap_socket(socket.create_connection(address), server_hostname=address[0]) as tls:
                tls.settimeout(0.05)  # a TLS record may hold no data
                while True:
                    source = select.select([self.request, tls], [], [])[0][0]
                    try:
                        data = source.recv(1 << 16)
                    except TimeoutError:
                        continue
                    if not data:
                        return
                    (tls if source is self.request else self.request).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        relay.daemon_threads = True
        threading.Thread(target=relay.serve_forever).start()
        try:
            yield f"127.0.0.1:{relay.server_address[1]}"
        finally:
            relay.shutdown()


def test_a_login_takes_precedence_over_the_certificate() -> None:
    with secure.SecureCluster(["kvorum"], flags=["--bcrypt-cost=4"]) as members:
        member = members.start().members[0]
        client = members.any_client()
        client.put("secret", "1")
        for name in ("root", "client"):
            client.call("auth/user/add", {"name": name, "password": "pw"})
        client.call("auth/role/add", {"name": "root"})
        client.call("auth/user/grant", {"user": "root", "role": "root"})
        client.call("auth/enable", {})

        def switch_to_root() -> None:
            page.click(".account", "client")
            page.click(".menu button", "Log in as another user")
            page.log_in("root", "pw")
            page.wait("root", ".account")

        with presenting_the_certificate(member) as address, browser(member) as page:
            page.driver.get(f"http://{address}/console/#/keys/secret")
            page.wait("Your roles do not allow this.", ".key")
            switch_to_root()
            page.wait("History", ".key")

            # A watch uses a WebSocket, which carries the login in another way.
            page.go("#/watches")
            page.click(".watch-form .button")
            page.wait("root", "main table")
            as_root(client, "kv/put", {"key": cluster.text64("watched"), "value": ""})
            page.wait("watched", ".events")

            page.go("#/keys/secret")
            page.click(".account", "root")
            page.click(".menu button", "Log out")
            page.wait("client", ".account")
            page.go("#/keys/secret")
            page.wait("Your roles do not allow this.", ".key")

            # An expired login does not silently become the certificate's user.
            switch_to_root()
            as_root(client, "auth/user/changepw", {"name": "root", "password": "new"})
            page.wait("Your session has expired.", "dialog")
            page.click("dialog footer .button", "Continue as client")
            page.wait("client", ".account")
            page.go("#/keys/secret")
            page.wait("Your roles do not allow this.", ".key")
