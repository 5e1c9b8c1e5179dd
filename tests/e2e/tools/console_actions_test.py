"""An action in the console shows all that will happen, and reports every failure."""

import base64
import datetime
import os
import subprocess
import time
import urllib.parse

import calls
import pytest
from browser import Keys, browser
from console_clients import delete, paused, put_many, writing

import cluster

pytestmark = pytest.mark.part("clients")


@pytest.fixture(name="member")
def single_member(new_cluster) -> cluster.Member:
    return new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]


def run_shown_command(page) -> None:
    path = f"{os.path.dirname(cluster.KVORUM)}:{os.environ['PATH']}"
    subprocess.run(["bash", "-eo", "pipefail", "-c", page.text("dialog .command code")], check=True,
                   env={"PATH": path, "ETCDCTL_ENDPOINTS": page.member.endpoint})


def test_an_undo_lists_deletions_first_and_does_only_what_it_lists(member) -> None:
    client = member.client()
    keys = [f"shop/{i:02}" for i in range(50)]
    put_many(client, [(key, "v") for key in keys])
    with browser(member) as page, writing(member):
        page.open("#/keys/?shop/")
        page.click(".prefix .actions [aria-label='Delete…']")
        page.wait("50 keys will be deleted", "dialog")
        client.put("shop/unseen", "v")
        page.type("dialog input", "50" + Keys.ENTER)
        page.wait("Nothing was deleted, because there are new keys.", "dialog")
        page.wait("shop/unseen", "dialog .deletion")
        delete(client, "shop/unseen")
        page.type("dialog input", "51" + Keys.ENTER)
        page.wait("50 keys were deleted", ".messages")

        client.put("shop/theirs", "v")
        page.click(".message .button", "Undo")
        page.wait("50 restored. No other key changes.", "dialog")
        page.select("choice", "all")
        page.wait("1 deleted, 50 restored, 0 changed", "dialog")
        assert page.text(".effects").split() == ["1", "key", "will", "be", "deleted:", "shop/theirs", "50", "keys", "will", "be", "restored:", *keys]
        page.check_widths()
        client.put("shop/later", "v")
        page.submit()
        page.wait("51 keys were rolled back", ".messages")
        assert sorted(client.prefix("shop/")) == [*keys, "shop/later"]


def test_a_failure_is_reported_after_the_dialog_was_closed(member) -> None:
    client = member.client()
    put_many(client, [(f"big/{i:04}", "v" * 4000) for i in range(5000)])
    delete(client, "big/", prefix=True)
    client.call("console/quotas", {"pattern": "big/", "max_keys": "512"})
    with browser(member) as page:
        page.open("#/keys/?big/")
        page.click(".deletions .button", "Undo")
        page.wait("5,000 restored", "dialog")
        with paused(member):
            page.submit()
            page.press(Keys.ESCAPE)
            page.wait("Undo changes…", ".messages")
            page.go("#/leases")
        shown = page.wait('"Undo changes" failed: prefix quota exceeded', ".message.bad")
        assert f"Keys rolled back so far: {len(client.prefix('big/'))} of 5,000." in shown, shown


def test_an_undo_takes_times_and_always_answers(member) -> None:
    client = member.client()
    revision = client.put("app/mode", "good")

    good = int(client.call("history/changes", {"key": cluster.text64("app/mode")})["changes"][0]["unix_seconds"])
    cluster.wait_until(lambda: time.time() > good + 2, "a later second")
    client.put("app/mode", "bad")
    moment = datetime.datetime.fromtimestamp(good, datetime.UTC)
    # In this zone, it is about noon, so that no time of day lies in the future or on another day.
    hours = 12 - moment.hour
    local = moment + datetime.timedelta(hours=hours)
    back = f"Back to revision {revision}: 0 deleted, 0 restored, 1 changed"
    answers = {f"{local:%H:%M:%S}": back, "soon": "Enter a revision, a time such as 10:30", f"{local:%Y-%m-%d %H:%M:%S}": back,
               "23:30": "in the future", f"{moment:%Y-%m-%dT%H:%M:%S}Z": back, "2026-02-30": "Enter a revision",
               f"{moment - datetime.timedelta(hours=2):%Y-%m-%d %H:%M:%S} -02:00": back, "0s": "Nothing would change",
               "999,999": "does not exist yet", "15m": "no record of that time", "10:30": "no record of that time"}
    with browser(member) as page:
        page.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": f"Etc/GMT{-hours:+}"})
        page.open("#/keys/?app/")
        page.click(".prefix .actions .button", "Undo")
        for text, answer in answers.items():
            page.type("dialog input", text)
            page.until(lambda: "Comparing" not in page.text("dialog"), f"an answer for {text}")
            assert answer in page.text("dialog"), text

        with paused(member):
            page.type("dialog input", f"{revision}{Keys.ENTER}")
            page.wait("Nothing was changed, because the preview was not ready.", "dialog")
        page.wait("1 changed", "dialog")
        assert client.get("app/mode") == "bad"
        client.put("app/mode", "theirs")
        page.press(Keys.ENTER)
        page.wait("1 key was changed in the meantime and left alone.", "dialog")
        page.press(Keys.ESCAPE)

        page.go("#/keys/app/mode")
        page.click(".version .button", "Restore")
        page.until(lambda: "Comparing" not in page.wait("+bad", "dialog"), "the preview")
        page.submit()
        page.wait("was restored", ".messages")
        client.put("app/mode", "theirs again")
        page.click(".message .button", "Undo")
        page.wait('"Undo" failed: The key was changed in the meantime.', ".messages")
        assert client.get("app/mode") == "theirs again"


def test_a_restored_key_keeps_a_lease_that_is_alive(member) -> None:
    client = member.client()
    for lease, key in enumerate(("alive", "by-command", "ended"), 1):
        client.call("lease/grant", {"TTL": 600, "ID": lease})
        client.put(key, "v\n", lease=lease)
        delete(client, key)
    client.call("lease/revoke", {"ID": 3})
    with browser(member) as page:
        for key, text, lease in (("alive", "keeps the lease 1", "1"), ("by-command", "keeps the lease 2", "2"), ("ended", "becomes permanent", None)):
            page.open(f"#/keys/{key}")
            page.click(".version .button", "Restore")
            page.wait(text, "dialog")
            if key == "by-command":
                run_shown_command(page)
            else:
                page.submit()
            cluster.wait_until(lambda key=key: client.get(key) == "v\n", "the key is back")
            assert client.call("kv/range", {"key": cluster.text64(key)})["kvs"][0].get("lease") == lease


@pytest.mark.parametrize("is_revoked", [False, True], ids=["edit-with-live-lease", "edit-with-ended-lease"])
def test_an_edit_of_a_deleted_key_keeps_the_lease_or_warns(member, is_revoked) -> None:
    client = member.client()
    client.call("lease/grant", {"TTL": 600, "ID": 7})
    client.put("leased", "value", lease=7)
    with browser(member) as page:
        page.open("#/keys/leased")
        page.click("#edit-key")
        page.press("my ")
        if is_revoked:
            client.call("lease/revoke", {"ID": 7})
        else:
            delete(client, "leased")
        page.click(".conflict .button", "Keep editing mine")
        page.press_with_control(Keys.ENTER)
        if is_revoked:
            page.wait("The lease 7 has ended. To save the key as a permanent one, save again.", ".key .problem")
            assert client.get("leased") is None
            page.press_with_control(Keys.ENTER)
        page.wait("my value", "pre.value")
        assert client.call("kv/range", {"key": cluster.text64("leased")})["kvs"][0].get("lease") == (None if is_revoked else "7")


def test_an_edit_keeps_every_line_end(member) -> None:
    client = member.client()
    with browser(member) as page:
        for i, value in enumerate(("a\rb\nc\nd", "a\r\nb\nc\r\r\nd\n", "a\r\nb\rc\r\r\n", "a\u240d\nb")):
            client.put(f"text-{i}", value)
            page.open(f"#/keys/text-{i}")
            page.click("#edit-key")
            page.press("<")
            page.press_with_control(Keys.END)
            page.press(">")
            page.press_with_control(Keys.ENTER)
            page.wait("Saved.", ".messages")
            assert client.get(f"text-{i}") == f"<{value}>"


def test_similar_names_look_different_and_are_copied_exactly(member) -> None:
    client = member.client()
    shown = {b"k": "k", b"k\n": r"k\x0a", b"k ": r"k\x20", rb"k\xff": r"k\x5cxff", b"k\\\xff": r"k\\xff", b"k\x85": r"k\x85",
             "k\x85".encode(): r"k\u{85}", "k\xa0".encode(): r"k\u{a0}", b"k\xff": r"k\xff"}
    for key in shown:
        client.call("kv/put", {"key": base64.b64encode(key).decode()})
    with browser(member) as page:
        page.open()
        assert page.wait("k", ".row .key-name").split("\n") == [shown[key] for key in sorted(shown)]
        for key in shown:
            page.open(f"#/keys/{urllib.parse.quote(key)}")
            page.choose(".key-header [aria-haspopup]", "Rename the key")
            page.press(Keys.END, "2", Keys.ENTER)
            page.wait_gone("dialog")
    stored = client.call("kv/range", {"key": cluster.text64("k"), "range_end": cluster.text64("l")})["kvs"]
    assert {base64.b64decode(pair["key"]) for pair in stored} == {key + b"2" for key in shown}


def test_an_empty_form_grants_nothing(member) -> None:
    client = member.client()
    client.call("auth/role/add", {"name": "app"})

    def permissions() -> list:
        return [(one.get("permType", "READ"), cluster.plain(one["key"])) for one in client.call("auth/role/get", {"role": "app"}).get("perm", [])]

    with browser(member) as page:
        page.open("#/users")
        page.choose("[aria-label='Actions for app']", "Give access to more keys")
        page.press(Keys.ENTER)
        assert page.count("dialog input:invalid") == 1
        page.press("app/", Keys.ENTER)
        page.wait("app/…", ".roles")
        assert permissions() == [("READ", "app/")]

        page.choose("[aria-label='Actions for app']", "Give access to more keys")
        page.find("dialog select[name=kind]").send_keys(Keys.END)
        page.wait("New permission: read for all keys", "dialog")
        page.press(Keys.ENTER)
        page.wait("all keys", ".roles")
        assert permissions() == [("READ", "\0"), ("READ", "app/")]


def test_root_can_log_in_after_authentication_was_turned_on(member) -> None:
    client = member.client()
    client.call("auth/user/add", {"name": "root", "options": {"no_password": True}})
    client.call("auth/user/add", {"name": "carol", "password": "old"})
    with browser(member) as page:
        page.open("#/users")
        page.click("main .button", "Turn authentication on")
        page.wait("The user root may have no password.", "dialog .notice")
        page.check_widths()
        page.press(Keys.ENTER)
        assert page.count("dialog select:invalid") == 1
        page.select("root", "recreate")
        page.check_widths()
        page.submit()
        assert page.count("dialog input:invalid") == 1
        page.press("secret", Keys.ENTER)
        page.wait("Log in to Kvorum", "dialog")
        page.log_in("root", "secret")

        page.choose("[aria-label='Actions for carol']", "New password")
        page.press("new", Keys.ENTER)
        page.wait("The password was changed.", ".messages")
        assert calls.login(member, "carol", "new")


@pytest.mark.parametrize("choice", ["change", "keep", "recreate"], ids="{}-root".format)
def test_root_keeps_its_roles_when_turning_authentication_on_fails(member, choice) -> None:
    client = member.client()
    client.call("auth/user/add", {"name": "root", "password": "old"})
    client.call("auth/role/add", {"name": "extra"})
    client.call("auth/user/grant", {"user": "root", "role": "extra"})
    password = "old" if choice == "keep" else "密" * 24
    with browser(member) as page:
        page.open("#/users")
        page.intercept("auth/user/add", "if (window.hasFailed) return send(); window.hasFailed = true; throw new TypeError()")
        page.click("main .button", "Turn authentication on")
        page.select("root", choice)
        assert page.count("dialog .deletion") == (choice == "recreate")
        if choice != "keep":
            before = client.call("auth/status", {})["authRevision"]
            page.type("dialog input", f"{password}x{Keys.ENTER}")
            page.wait("at most 72 bytes, and this one has 73", "dialog .problem")
            assert client.call("auth/status", {})["authRevision"] == before
            page.type("dialog input", password)
        page.submit()
        if choice == "recreate":
            page.wait("Delete the user root, which has the roles: extra.", "dialog .problem")
            page.wait_gone("dialog select")
            page.submit()
        page.wait("Log in to Kvorum", "dialog")
        assert calls.call(member, "auth/user/get", {"name": "root"}, calls.login(member, "root", password))["roles"] == ["extra", "root"]


def test_a_password_that_cannot_work_is_not_reported_as_changed(member) -> None:
    member.client().call("auth/user/add", {"name": "web", "options": {"no_password": True}})
    with browser(member) as page:
        page.open("#/users")
        page.click("main .button", "New user")
        page.press("dave", Keys.TAB, "x" * 73, Keys.ENTER)
        page.wait("at most 72 bytes", "dialog .problem")
        page.press(Keys.ESCAPE)
        page.choose("[aria-label='Actions for web']", "New password")
        page.press("x" * 73, Keys.ENTER)
        page.wait("at most 72 bytes", "dialog .problem")
        page.press(Keys.BACKSPACE, Keys.ENTER)
        page.wait("It has no effect if web was created without a password.", ".messages")

        calls.secure(member)
        page.log_in("root", "root")
        page.choose("[aria-label='Actions for web']", "New password")
        page.press("new", Keys.ENTER)
        page.wait("web was created without a password, and can log in only with a certificate.", "dialog .problem")
        assert "was changed" not in page.text()


def test_giving_more_access_takes_none_away(member) -> None:
    client = member.client()
    client.call("auth/role/add", {"name": "app"})
    held = {"key": cluster.text64("app/"), "range_end": cluster.text64("app0")}
    with browser(member) as page:
        page.open("#/users")
        page.choose("[aria-label='Actions for app']", "Give access to more keys")
        page.press("app/")
        # The page learns of the other administrator's grant only after the first attempt.
        page.intercept("auth/status", "if (window.isResumed) return send(); throw new TypeError()")
        page.wait("The member is unreachable.", ".banner")
        client.call("auth/role/grant", {"name": "app", "perm": {"permType": "WRITE", **held}})
        page.submit()
        page.wait("the role was changed in the meantime", "dialog .problem")
        page.run("window.isResumed = true")
        assert "already has" in page.wait("New permission: read and write for app/…", ".effects")
        page.submit()
        page.wait_gone("dialog")
        assert client.call("auth/role/get", {"role": "app"})["perm"] == [{"permType": "READWRITE", **held}]


def test_no_user_is_created_with_a_deleted_role(member) -> None:
    client = member.client()
    client.call("auth/role/add", {"name": "gone"})
    with browser(member) as page:
        page.open("#/users")
        page.click("main .button", "New user")
        page.press("dave", Keys.TAB, "pw", Keys.TAB, " ")
        page.wait("Give dave the role gone.", ".effects")
        client.call("auth/role/delete", {"role": "gone"})
        page.press(Keys.ENTER)
        page.wait("Nothing was changed, because the role gone has been deleted.", "dialog")
        assert "users" not in client.call("auth/user/list", {})
        page.press(" ", Keys.TAB)
        page.submit()
        page.wait("dave", ".users")


def test_removing_a_member_counts_the_dead_ones(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3).start()
    with browser(members.members[0]) as page:
        page.open("#/cluster")
        page.choose("[aria-label='Actions for m2']", "Remove this member")
        page.wait("stops working if any member fails", "dialog")
        members.members[2].kill()
        page.wait("The cluster would stop at once", "dialog")
        page.press(Keys.ESCAPE)
        page.choose("[aria-label='Actions for m3']", "Remove this member")
        page.wait("stops working if any member fails", "dialog")


def test_revoking_a_lease_deletes_only_keys_that_were_shown(member) -> None:
    client = member.client()
    client.call("lease/grant", {"TTL": 600, "ID": 0xABC})
    client.put("first", "v", lease=0xABC)
    with browser(member) as page:
        page.open("#/leases/abc")
        page.click("main .button", "Revoke")
        page.wait("first", "dialog .deletion")
        client.put("second", "v", lease=0xABC)
        page.submit()
        page.wait("second", "dialog .deletion")
        assert client.get("first") == "v"
        page.submit()
        page.wait("This lease has ended", "main")
        assert client.get("first") is None and client.get("second") is None


def test_roles_and_users_are_changed_as_listed(member) -> None:
    client = member.client()
    client.call("auth/user/add", {"name": "carol", "password": "pw"})
    client.call("auth/role/add", {"name": "old"})
    client.call("auth/role/grant", {"name": "old", "perm": {"key": cluster.text64("one-key")}})
    client.call("auth/user/grant", {"user": "carol", "role": "old"})
    with browser(member) as page:
        def confirm(*effects: str) -> None:
            page.until(lambda: page.text(".effects > li > p").split("\n") == list(effects), f"the effects {effects}")
            page.submit()
            page.wait_gone("dialog")

        page.open("#/users")
        page.click("main .button", "New role")
        page.press("new")
        confirm("Create the role new.")
        page.choose("[aria-label='Actions for carol']", "Roles")
        page.click("dialog .choice", "new")
        page.click("dialog .choice", "old")
        confirm("Take the role old from carol.", "Give carol the role new.")
        assert client.call("auth/user/get", {"name": "carol"})["roles"] == ["new"]
        page.click("[aria-label='Revoke this permission']")
        confirm("old loses the access to one-key")
        assert "perm" not in client.call("auth/role/get", {"role": "old"})
        page.choose("[aria-label='Actions for new']", "Delete")
        confirm("These users lose the access that the role gives them:")
        page.choose("[aria-label='Actions for carol']", "Delete")
        confirm("Clients that use it lose access immediately.")
        page.wait("There are no users", ".users")
        assert client.call("auth/role/list", {})["roles"] == ["old"]
        page.check_quiet()


def test_a_member_is_maintained_and_replaced(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 2).start()
    leader, (follower,) = members.leader(), members.followers()
    client = leader.client()
    revision = [client.put("key", str(i)) for i in range(3)][-1]
    with browser(leader) as page:
        page.open("#/cluster")
        for item, text, result in (("Compact", f"before revision {revision}", "was compacted"), ("Defragment", "frees", "was defragmented")):
            page.choose(f"[aria-label='Actions for {leader.name}']", item)
            page.wait(text, "dialog")
            page.submit()
            page.wait(result, ".messages")
        assert len(client.call("history/changes", {"key": cluster.text64("key")})["changes"]) == 1

        joining = members.new_member("kvorum")
        page.choose(f"[aria-label='Actions for {follower.name}']", "Replace")
        page.press(joining.name, Keys.TAB, joining.peer_url)
        # A cluster accepts a member only after its members have been connected for some seconds.
        page.until(lambda: page.run("document.querySelector('dialog [type=submit]')?.click()") or page.count(".waiting"), "the member is added")
        joining.start(members.initial_cluster(), state="existing")
        page.find("dialog [type=submit]", "Promote to voter").click()
        page.find("dialog [type=submit]", f"Remove {follower.name}")
        assert page.count("dialog [type=submit]:focus") == 0
        page.submit()
        page.wait("Tick the box to confirm the removal.", "dialog .problem")
        assert len(client.members()) == 3
        page.click("dialog .choice", f"Remove {follower.name} now")
        page.until(lambda: page.run("document.querySelector('dialog [type=submit]')?.click()") or not page.count("dialog"), "the member is removed")
        members.members.remove(follower)
        follower.wait()

        page.choose(f"[aria-label='Actions for {joining.name}']", "Transfer leadership here")
        page.submit()
        page.wait(f"{joining.name} is the leader", ".summary")


def test_only_a_web_address_of_the_leader_becomes_a_link(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 2).start()
    leader, (follower,) = members.leader(), members.followers()
    with browser(follower) as page:
        page.open("#/cluster")
        page.choose(f"[aria-label='Actions for {follower.name}']", "Transfer leadership here")
        assert page.find("dialog a").get_attribute("href") == f"http://{leader.endpoint}/console/#/cluster"
        page.intercept("cluster/member/list", "return new Response((await (await send()).text()).replaceAll('http://', 'unix://'))")
        page.wait("unix://", "dialog .command")
        assert page.count("dialog a") == 0 and f"Only the leader can do this: {leader.name}" in page.text("dialog")
