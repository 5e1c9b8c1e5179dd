"""The console during an incident: an undo among other writers, busy keys, a partition, and a logout."""

import contextlib
import json
import pathlib
import re

import calls
import pytest
from archives import archived
from browser import Keys, browser
from console_clients import delete, put_many, repeating

import cluster

pytestmark = pytest.mark.part("clients")


@pytest.fixture(name="member")
def single_member(new_cluster):
    return new_cluster(["kvorum"], flags=["--bcrypt-cost=4", "--unsafe-no-fsync"]).start().members[0]


def test_an_undo_spares_other_writers_and_survives_a_leader_change(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync"]).start()
    leader, (serving, _) = members.leader(), members.followers()
    client, worker = serving.client(), serving.client()
    lost = {f"shop/r3/{i:03}": cluster.noise(10_000) for i in range(430)}

    def consume(i):
        worker.put(f"shop/queue/{i}", "job", timeout=2)
        delete(worker, f"shop/queue/{i}")

    with browser(serving) as page:
        with repeating(consume, per_second=10):
            put_many(client, lost.items())
            client.put("shop/price", "old")
            delete(client, "shop/r3/", prefix=True)
            others = {"shop/price": "new", "shop/new": "v", "shop/r3/000": "theirs"}
            put_many(client, others.items())
            page.open("#/keys/?")
            page.find(".deletions li", "shop/r3/ 430 keys", "found.querySelector('.button').click(); return true")
            preview = page.wait("429 restored. No other key changes.", "dialog")
        assert "This is not atomic" in preview
        assert re.search(r"1 key is left out, because it was written since.\s+shop/r3/000", preview)
        page.intercept("kv/txn", "if (!window.began) { window.began = true; await new Promise((go) => (window.go = go)); } return send()")
        page.submit()
        page.until(lambda: page.run("return window.began"), "the undo has begun")
        leader.kill()
        page.run("window.go()")
        page.wait("429 keys were rolled back", ".messages")
    assert client.prefix("shop/") == lost | others


def test_a_deletion_is_preselected_among_many_later_writes(member):
    client = member.client()
    put_many(client, [(f"app/flag-{i}", "v") for i in range(5)])
    revision = delete(client, "app/flag-", prefix=True)
    for i in range(360):
        put_many(client, [(f"app/noise/{j}", str(i)) for j in range(20)])
    with browser(member) as page:
        page.open("#/keys/?app/")
        page.type(".filters [name=since]", "1d")
        page.wait("app/flag- 5 keys", ".deletions")
        page.wait("This list goes back to revision", ".change-list")
        page.click(".prefix .actions .button", "Undo")
        page.wait("5 restored", "dialog")
        assert page.text("dialog .command code") == f"kvorumctl rollback --deleted {revision} app/flag-"
        client.put("app/flag-3", "theirs")
        page.submit()
        page.wait("4 keys were rolled back", ".messages")
        assert page.wait("left alone", "dialog .effects").split()[-1] == "app/flag-3"
    pairs = client.call("kv/range", {"key": cluster.text64("app/flag-"), "range_end": cluster.text64("app/flag.")})["kvs"]
    assert len({pair["mod_revision"] for pair in pairs if cluster.plain(pair["value"]) == "v"}) == 1


def test_kubernetes_objects_are_left_to_the_command(member):
    client = member.client()
    for name in "ab":
        client.put(f"/registry/example.com/widgets/shop/{name}", json.dumps({"apiVersion": "example.com/v1", "metadata": {"name": name, "uid": name}},
                                                                            separators=(",", ":")))
    delete(client, "/registry/example.com/", prefix=True)
    with browser(member) as page:
        page.open("#/keys/?/registry/")
        page.click(".deletions .button", "Undo")
        page.wait("These are Kubernetes objects.", "dialog")
        assert page.count("dialog [type=submit]") == 0


def test_the_search_counts_deleted_keys_until_they_return(member):
    client = member.client()
    put_many(client, [(f"many/{i}", "") for i in range(12_000)])
    client.put("line\nbreak", "")
    delete(client, "many/", prefix=True)
    with browser(member) as page:
        page.open()
        page.type("#search", r"e\x0ab")
        page.wait(r"line\x0abreak", ".found")
        page.type("#search", "many")
        page.click(".found.deleted a", "many/ 12,000 keys")
        page.click(".deletions .button", "Undo")
        page.wait("12,000 restored", "dialog")
        page.submit()
        page.wait("12,000 keys were rolled back", ".messages")
        page.wait_gone(".found.deleted a")


def test_a_busy_key_is_saved_restored_and_deleted(member):
    client, other = member.client(), member.client()

    def was_written(matches):
        changes = client.call("history/changes", {"key": cluster.text64("busy"), "limit": 1000})["changes"]
        return sum(matches(change["event"]) for change in changes)

    def count_of(value):
        return was_written(lambda event: event["kv"].get("value") == cluster.text64(value))

    with browser(member) as page, repeating(lambda i: other.put("busy", f"v{i}"), per_second=20):
        page.open("#/keys/busy")
        page.click("#edit-key")
        page.type("textarea", "mine")
        page.click(".conflict .button", "Save mine anyway")
        page.wait("Saved.", ".messages")
        assert count_of("mine") == 1

        page.until(lambda: "mine" not in page.text(".versions"), "newer versions fill the page")
        page.point_at(page.find(".versions"))
        page.wait("paused under the pointer", ".history")
        rows = page.text(".versions .revision")
        page.wait_for_requests("history/changes")
        assert page.text(".versions .revision") == rows
        value = page.text(".versions li:nth-child(3) .preview")
        page.click(".versions li:nth-child(3) .version-line")
        page.click(".versions li:nth-child(3) .button", "Restore")
        page.until(lambda: "Comparing" not in page.wait(f"+{value}", "dialog"), "the preview")
        page.submit()
        page.click("dialog [type=submit]", "Restore anyway")
        page.wait_gone("dialog")
        assert count_of(value) == 2

        page.point_at(page.find(".key-header"))
        page.until(lambda: page.count(".versions > li") == 21, "the open version stays below the newer ones")
        assert value in page.text(".version-details")

        page.choose(".key-header [aria-haspopup]", "Delete the key")
        page.wait_for_requests("history/changes")
        page.submit()
        page.click("dialog [type=submit]", "Delete anyway")
        page.wait_gone("dialog")
        assert was_written(lambda event: event.get("type") == "DELETE") == 1


def test_a_partitioned_member_marks_its_data_and_gives_no_snapshot(new_cluster, tmp_path):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync"], proxied=True)
    place = f"{members.folder}/archive"
    serving = members.start(extra=[f"--archive={place}"]).followers()[0]
    leader = members.leader()
    archived(place, leader.client().put("mode", "old"))
    with browser(serving) as page:
        page.download_to(tmp_path)
        page.open("#/backups")
        page.wait("can be restored", "main")
        page.click("main .button", "Download a snapshot")
        page.wait("The snapshot was saved.", ".messages")
        cluster.wait_until(lambda: list(pathlib.Path(tmp_path).glob("*.db")), "the file is there")

        members.proxies.cut_off(serving)
        leader.client().put("mode", "new")
        page.wait("has no leader, so the data on this page may be out of date", ".banner")
        page.click("main .button", "Download a snapshot")
        page.wait("its snapshot could lack the latest changes", ".message.bad")
        page.go("#/keys/mode")
        assert page.wait("latest", ".version-line").split()[0] == "latest"
        page.check_widths()
        members.proxies.heal()
        page.wait("new", ".key-body")
        page.wait("now", ".version-line")
    assert len(list(pathlib.Path(tmp_path).glob("*.db"))) == 1


@pytest.mark.time_limit(200)
def test_a_dead_member_is_named_and_its_figures_are_dropped(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync"]).start()
    serving, (dead, _) = members.leader(), members.followers()
    plotted = "return document.querySelector('.plot svg')?.ariaLabel ?? ''"
    with browser(serving) as page:
        page.open("#/cluster")
        page.until(lambda: dead.name in page.run(plotted), "the member's figures")
        dead.kill()
        page.until(lambda: dead.name not in page.run(plotted), "the member's figures are dropped")
        page.click(f"[aria-label='Actions for {dead.name}']")
        assert "Defragment" not in page.text(".menu")
        page.press(Keys.ESCAPE)
        page.go("#/leases")
        page.wait(f"Unreachable: {dead.name}.", ".banner.bad")


def test_without_a_quorum_the_page_names_the_missing_members(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--bcrypt-cost=4"]).start()
    serving, *lost = members.members
    ids = [f"{int(one.client().call('maintenance/status', {})['header']['member_id']):x}" for one in lost]
    calls.secure(serving)

    def serves_the_page():
        with contextlib.suppress(OSError):
            return calls.request(serving.client_port, "GET", "/console/")[0] == 200
        return False

    for one in lost:
        one.kill()
    with browser(serving) as page:
        for _ in range(2):
            page.open()
            page.until(lambda: all(one in page.text() for one in ids), "the missing members are named")
            assert "restart the failed members with their existing data directories" in page.text()
            page.check_widths()
            serving.kill()
            serving.start(members.initial_cluster())
            cluster.wait_until(serves_the_page, "the page is served")
        lost[0].start(members.initial_cluster())
        page.until(lambda: "Log in" in page.text("dialog") and "no leader" not in page.text(), "the login is offered")


def test_a_logout_leaves_no_token_and_no_key_name(new_cluster):
    members = new_cluster(["kvorum"] * 2, ["--bcrypt-cost=4"]).start()
    first, second = members.members
    first.client().put("payroll/hidden", "secret value")
    calls.secure(first)

    def log_in():
        page.log_in("root", "root")
        page.wait("root", ".account")
        return page.run("return sessionStorage.getItem('kvorum.token')")

    def await_refusal(token):
        for one in members.members:
            cluster.wait_until(lambda one=one: calls.request(one.client_port, "POST", "/v3/kv/range", {"key": "eA=="}, token)[0] == 401, "the token has ended")

    with browser(first) as page:
        page.open()
        token = log_in()
        page.click(".changes a", "payroll/hidden")
        page.wait("secret value")
        page.driver.refresh()
        page.wait("secret value")
        page.go("#/clients")
        page.click("main .others a", second.name)
        await_refusal(token)

        token = log_in()
        page.go("#/users")
        page.choose("[aria-label='Actions for root']", "New password")
        page.press("other", Keys.ENTER)
        page.wait("The password was changed.", ".messages")
        await_refusal(token)
        token = page.run("return sessionStorage.getItem('kvorum.token')")
        page.go("#/keys/payroll/hidden")
        page.wait("secret value")
        page.choose(".account", "Log out")
        await_refusal(token)

        entries = page.driver.execute_cdp_cmd("Page.getNavigationHistory", {})["entries"]
        assert "hidden" not in json.dumps(entries)
        for _ in [entry for entry in entries if "/console/" in entry["url"]][1:]:
            page.driver.back()
            assert "hidden" not in page.wait("Log in to Kvorum")


def test_each_prefix_of_a_quota_shows_its_usage(member):
    client = member.client()
    client.call("console/quotas", {"pattern": "t/*/", "max_keys": "10"})
    put_many(client, [(f"t/{team}/{i}", "v") for team in range(8) for i in range(8 if team == 7 else 10)])
    with browser(member) as page:
        page.open("#/keys/?t/")
        page.wait("and 3 more", ".quotas")
        page.go("#/keys/?t/7/")
        assert "more" not in page.wait("80%", ".quotas")


def test_small_things_behave_as_expected(member, tmp_path):
    client = member.client()
    put_many(client, [("a/b/1", "v"), ("a/b/2", "v"), ("c", "v")])
    for name in ("bob", "bob "):
        client.call("auth/user/add", {"name": name, "password": "pw"})
    client.call("auth/role/add", {"name": "r" * 200})
    client.call("auth/user/grant", {"user": "bob", "role": "r" * 200})
    client.call("auth/role/grant", {"name": "r" * 200, "perm": {"key": cluster.text64("c")}})
    client.call("lease/grant", {"TTL": 50, "ID": 1})
    with browser(member) as page:
        page.download_to(tmp_path)
        page.open()
        page.click(".row", "a/b/")
        page.go("#/leases/1")
        seconds = set()
        page.until(lambda: seconds.add(page.wait(" s", ".lease-facts dd").split()[0]) or {str(int(max(seconds)) - 1)} < seconds, "a countdown")
        page.go("#/keys/c")
        page.find(".row[aria-expanded=true]", "a/b/")
        page.choose(".key-header [aria-haspopup]", "Rename the key")
        page.submit()
        page.wait("A key with this name already exists.", "dialog")
        page.press(Keys.ESCAPE)
        page.resize(360)
        assert "v" in page.text(".version-line").split()

        for prefix in ("a/b/", "none/"):
            page.go(f"#/keys/?{prefix}")
            page.wait(prefix, ".key-header")
            page.click(".prefix .button", "Export")
            page.submit()
            page.until(lambda: not page.count("dialog") or "No key begins with this name." in page.text("dialog"), "the export has ended")
        page.press(Keys.ESCAPE)
        assert cluster.wait_until(lambda: [path.name for path in tmp_path.glob("*.jsonl")], "the export") == ["a_b.jsonl"]

        page.go("#/users")
        page.wait(r"bob\x20", ".users")
        page.check_widths()
        page.click("[aria-label='Revoke this permission']")
        page.submit()
        page.wait_gone("dialog, [aria-label='Revoke this permission']")
        assert page.focused().startswith("Actions for r")
        page.check_quiet()
