"""The console never shows old data as current: with a paused, killed and restarted member, and after a logout."""

import calls
import pytest
from browser import Keys, browser
from console_clients import paused, writing

import cluster

pytestmark = pytest.mark.part("clients")


def check_gives_no_advice(page) -> None:
    page.wait("m1 is unreachable", ".banner")
    page.wait("The data on this page is up to", ".banner")
    assert page.count("main.old") == 1 and page.count(".light.good") == 0 and page.count(".cause") == 0
    assert "State unknown" in page.text(".summary")
    shown = page.text("main")
    assert not [claim for claim in ("leader", "healthy", "yes", "reachable", "tolerates", "Add a member") if claim in shown], shown


def wait_until_healthy(page) -> None:
    page.until(lambda: page.text(".members").count("yes") == 3, "each member may stop")
    page.wait("All members are reachable", "main")
    page.wait_gone("main.old, .banner")


def test_a_paused_or_killed_member_gives_no_advice(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3).start()
    serving, other, _ = members.members
    with browser(serving) as page, writing(other):
        page.open("#/cluster")
        wait_until_healthy(page)
        with paused(serving):
            check_gives_no_advice(page)
            page.check_widths()
        wait_until_healthy(page)

        serving.kill()
        check_gives_no_advice(page)
        page.choose("[aria-label='Actions for m2']", "Remove this member")
        page.submit()
        page.wait("The state of the cluster is unknown.", "dialog .problem")
        page.press(Keys.ESCAPE)
        serving.start(members.initial_cluster())
        wait_until_healthy(page)
        page.check_quiet("Failed to load resource")


def test_views_and_a_watch_recover_with_the_member(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3).start()
    serving, other, _ = members.members
    client = other.client()
    client.call("auth/user/add", {"name": "carol", "password": "pw"})
    with browser(serving) as page, writing(other):
        page.open("#/watches")
        page.type(".watch-form input", "seen/" + Keys.ENTER)
        page.wait("Watching", ".watch-status")
        client.put("seen/before", "1")
        page.wait("seen/before", ".events")
        for place, text in (("#/keys/", "seen/"), ("#/users", "carol")):
            serving.kill()
            members.wait_ready(members.members[1:])
            client.put(f"seen/during-{place[2:]}", "1")
            page.go(place)
            page.wait("The member is unreachable.", "main")
            serving.start(members.initial_cluster())
            page.wait(text, "main")
            page.until(lambda: "unreachable" not in page.text(), "no error is left")
        page.go("#/watches")
        page.wait("seen/during-users", ".events")
        assert page.text(".events .key-name").split() == ["seen/during-users", "seen/during-keys/", "seen/before"]


def test_a_watch_reports_changes_that_were_compacted_meanwhile(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3).start()
    serving, other, _ = members.members
    client = other.client()
    with browser(serving) as page:
        page.open("#/watches")
        page.click(".watch-form .button")
        page.wait("Watching", ".watch-status")
        serving.kill()
        page.wait("Connecting", ".watch-status")
        members.wait_ready(members.members[1:])
        revision = [client.put("lost", str(i)) for i in range(3)][-1]
        client.call("kv/compaction", {"revision": revision})
        # The browser stays offline until the member has applied the compaction.
        page.driver.set_network_conditions(offline=True, latency=0, throughput=-1)
        serving.start(members.initial_cluster())
        members.wait_ready()
        page.driver.delete_network_conditions()
        page.wait(f"Changes before revision {revision} may be missing", "main")
        client.put("later", "1")
        page.wait("later", ".events")


def test_sizes_and_times_stay_current(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    revision = [client.put("hot/key", "x" * 1000) for _ in range(20)][-1]
    with browser(member) as page:
        page.open()
        page.wait("of history", ".biggest")
        client.call("kv/compaction", {"revision": revision, "physical": True})
        page.until(lambda: "of history" not in page.wait("hot/", ".biggest"), "the history is gone")

        client.put("hot/key", "new")
        page.go("#/keys/hot/key")
        first = page.wait(" s ago", ".facts time")
        page.until(lambda: page.text(".facts time") != first, "the age grows")


def test_a_revoked_permission_removes_the_data(new_cluster) -> None:
    member = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]
    member.client().put("ann/key", "hunter2")
    calls.secure(member)
    with browser(member) as page:
        page.open("#/keys/ann/key")
        page.log_in("ann", "ann")
        page.wait("Edit", ".key-header")
        page.wait("key", ".tree")
        calls.call(member, "auth/user/revoke", {"name": "ann", "role": "ann"}, calls.login(member, "root"))
        page.wait("Your roles do not allow this.", ".key")
        page.wait_gone(".row, #new-key, #edit-key")
        assert "hunter2" not in page.driver.page_source


@pytest.mark.parametrize("cause", ["expired", "inactivity", "logout"])
def test_the_end_of_a_login_removes_all_data(new_cluster, cause) -> None:
    member = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]
    member.client().put("ann/plans", "hunter2")
    calls.secure(member)
    with browser(member) as page:
        page.open("#/watches")
        page.log_in("ann", "ann")
        page.click(".watch-form .button")
        page.wait("Watching", ".watch-status")
        page.go("#/keys/ann/plans")
        page.wait("hunter2", ".key-body")
        if cause == "logout":
            page.choose(".account", "Log out")
        else:
            page.choose(".key-header [aria-haspopup]", "Delete the key")
            if cause == "expired":
                calls.call(member, "auth/user/changepw", {"name": "ann", "password": "ann"}, calls.login(member, "root"))
            else:
                page.run("const now = Date.now; Date.now = () => now() + 31 * 60 * 1000")
            page.wait(cause, "dialog")
        page.wait("Log in to Kvorum", "dialog")
        page.press(Keys.ESCAPE, Keys.ESCAPE, Keys.ESCAPE)
        assert page.count("dialog") == 1 and page.count("dialog[open]") == 1
        assert not [text for text in ("hunter2", "plans", "leader") if text in page.driver.page_source]
        assert page.run("return sessionStorage.length") == 0
        cluster.wait_until(lambda: not calls.call(member, "console/watchers", {}, calls.login(member, "root")).get("streams"), "the watch has ended")

        page.log_in("ann", "ann")
        page.wait("ann", ".account")
        assert page.count("nav .running") == (cause != "logout")
        if cause == "logout":
            assert page.driver.current_url.endswith("/console/")
            page.go("#/keys/ann/plans")
        page.wait("hunter2", ".key-body")


def begin_a_watch_and_an_edit(page, member) -> None:
    page.open("#/watches")
    page.log_in("ann", "ann")
    page.click(".watch-form .button")
    page.wait("Watching", ".watch-status")
    put_as_root(member, "ann/plans", "hunter2")
    page.click(".events a", "hunter2")
    page.click("#edit-key")
    page.press("draft ")


def put_as_root(member, key: str, value: str) -> None:
    calls.call(member, "kv/put", {"key": cluster.text64(key), "value": cluster.text64(value)}, calls.login(member, "root"))


def expire_login(member) -> None:
    calls.call(member, "auth/user/changepw", {"name": "ann", "password": "ann"}, calls.login(member, "root"))


@pytest.mark.parametrize("cause", ["restart", "expired"], ids="resumed-after-{}".format)
def test_the_same_user_gets_an_edit_and_a_watch_back(new_cluster, cause) -> None:
    members = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start()
    member = members.members[0]
    calls.secure(member)
    with browser(member) as page:
        begin_a_watch_and_an_edit(page, member)
        page.click("#new-key")
        page.type("dialog input", "ann/new")
        page.type("dialog textarea", "typed")
        if cause == "restart":
            member.kill()
            member.start(members.initial_cluster())
        else:
            expire_login(member)
        page.wait("Your session has expired.", "dialog")
        assert page.count("textarea") == 0 and "hunter2" not in page.driver.page_source
        put_as_root(member, "ann/meanwhile", "1")

        page.log_in("ann", "ann")
        assert page.find("dialog textarea").get_property("value") == "typed"
        page.press(Keys.ESCAPE)
        page.answer("Discard what you have typed?", yes=True)
        page.click(".editor-actions .button", "Save")
        page.wait("draft hunter2", "pre.value")
        page.go("#/watches")
        page.wait("3 changes", ".watch-status")
        assert page.text(".events .key-name").split() == ["ann/plans", "ann/meanwhile", "ann/plans"]


@pytest.mark.parametrize("cause", ["logout", "other-user"], ids="discarded-by-{}".format)
def test_an_edit_and_a_watch_are_discarded(new_cluster, cause) -> None:
    member = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]
    calls.secure(member)
    with browser(member) as page:
        begin_a_watch_and_an_edit(page, member)
        if cause == "logout":
            page.choose(".account", "Log out")
        else:
            expire_login(member)
        user = "ann" if cause == "logout" else "root"
        page.log_in(user, user)
        page.wait(user, ".account")
        assert page.driver.current_url.endswith("/console/") and page.count("nav .running") == 0
        page.go("#/keys/ann/plans")
        page.wait("hunter2", "pre.value")
        assert page.count("textarea") == 0


def test_a_logout_asks_and_cancels_a_running_action(new_cluster) -> None:
    member = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]
    calls.secure(member)
    with browser(member) as page:
        page.open("#/users")
        page.log_in("root", "root")
        page.click("main .button", "New user")
        page.press("dave", Keys.TAB, "pw", Keys.TAB, " ")
        page.wait("Give dave the role ann.", ".effects")
        page.intercept("auth/user/add", "await new Promise((resolve) => { window.release = resolve; }); return send().finally(() => { window.hasEnded = true; })")
        page.submit()
        page.until(lambda: page.run("return Boolean(window.release)"), "the request is held")
        page.press(Keys.ESCAPE)
        for yes in (False, True):
            page.wait("New user…", ".messages")
            page.click(".account")
            page.find(".menu button", "Log out").click()
            page.answer("Still running: New user.", yes=yes)
        page.wait('"New user" was cancelled, because the login has ended.', ".messages")
        page.log_in("root", "root")
        page.wait("root", ".account")
        page.run("window.release()")
        page.until(lambda: page.run("return window.hasEnded"), "the request has ended")
        assert calls.call(member, "auth/user/list", {}, calls.login(member, "root"))["users"] == ["ann", "root"]
        assert page.count(".message") == 1


def test_a_revoked_permission_hides_an_edit_a_watch_and_a_restore(new_cluster) -> None:
    member = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]
    member.client().put("ann/plans", "hunter1")
    calls.secure(member)
    with browser(member) as page:
        begin_a_watch_and_an_edit(page, member)
        page.click(".version .button", "Restore")
        page.wait("+hunter1", "dialog")
        calls.call(member, "auth/user/revoke", {"name": "ann", "role": "ann"}, calls.login(member, "root"))
        page.wait("Your roles do not allow this.", "dialog")
        page.wait("Your roles do not allow this.", ".key")
        assert page.count("textarea, dialog [type=submit]") == 0 and "hunter" not in page.driver.page_source
        page.press(Keys.ESCAPE)
        page.find("nav a", "Watches").click()
        page.answer("Leave without saving", yes=True)
        page.wait("1 change", ".watch-status")
        assert "hunter" not in page.driver.page_source
        put_as_root(member, "ann/plans", "hunter3")
        page.wait("The watch has ended", ".watch-status")
        assert "hunter" not in page.driver.page_source
