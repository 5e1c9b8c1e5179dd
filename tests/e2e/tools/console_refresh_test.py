"""A refresh keeps what the console's user is doing, while another client writes."""

import os
import subprocess

import pytest
from browser import Keys, browser
from console_clients import delete, paused, put_many, writing

import cluster

pytestmark = pytest.mark.part("clients")

FLAT_KEYS = 20_000
SELECTED = ".row[aria-selected=true]"


@pytest.mark.time_limit(400)
def test_a_long_level_keeps_its_rows_selection_and_position(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    put_many(client, [(f"flat/{i:05}", "x") for i in range(FLAT_KEYS)] + [("a/folder/1", "x"), ("a/folder/2", "x")])
    with browser(member) as page:
        page.open()
        page.click(".row", "flat/")
        page.find(".row.more")
        while page.count(".row.more") > 0:
            rows = page.count(".row")
            page.run("document.querySelector('.row.more').click()")
            page.until(lambda rows=rows: page.count(".row") > rows or page.count(".row.more") == 0, "more rows")
        assert page.count(".row[aria-level='2']") == FLAT_KEYS
        page.find(".row", "15000", "found.scrollIntoView({ block: 'center' }); found.focus(); found.click(); return true")
        page.wait("flat/15000", ".key-header")
        top = page.find(SELECTED, "15000", "found.marked = true; return found.getBoundingClientRect().top")

        client.put("flat/00000-new", "x")
        client.put("flat/19999-new", "x")
        delete(client, "flat/07000")
        client.put("other", "x")
        page.until(lambda: page.count(".row[aria-level='2']") == FLAT_KEYS + 1 and page.count(".row[aria-level='1']") == 3, "the changes")
        assert page.run(f"return document.querySelector('{SELECTED}').marked") and page.focused() == "15000"
        assert page.find(SELECTED, then="return found.getBoundingClientRect().top") == pytest.approx(top, abs=2)


def test_folders_stay_open_and_clicks_count_while_others_write(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    put_many(client, [(f"dir-{i}/inner/leaf-{i}-{j}", "x") for i in range(6) for j in range(2)])
    with browser(member) as page, writing(member):
        page.open()
        for i in range(6):
            page.click(".row", f"dir-{i}/")
        page.until(lambda: page.text(".tree").count("leaf-") == 12, "all folders are open")
        # The row "dir-0/inner/" becomes "dir-0/", with "inner/" below.
        client.put("dir-0/sibling", "x")
        page.wait("sibling", ".tree")
        page.wait_for_requests("console/level")
        assert page.text(".tree").count("leaf-") == 12

        page.find(".row", "leaf-5-0").click()
        delete(client, "dir-5/inner/leaf-5-0")
        page.until(lambda: page.focused() == "leaf-5-1", "the next row has the focus")
        page.check_quiet()


def test_a_link_reaches_a_key_beyond_the_first_page(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    put_many(client, [(f"flat/{i:04}", "x") for i in range(900)])
    with browser(member) as page:
        page.open("#/keys/flat/0500")
        assert page.find(SELECTED, "0500", "const box = found.getBoundingClientRect(); return box.top > 0 && box.bottom <= innerHeight")
        assert page.count(".row.more") == 2
        client.put("flat/0300-new", "x")
        client.put("flat/0500-new", "x")
        page.find(".row", "0500-new")
        for left in (1, 0):
            page.click(".row.more")
            page.until(lambda left=left: page.count(".row.more") == left, "a gap is filled")
        names = page.run("return [...document.querySelectorAll('.row[aria-level=\"2\"]')].map((row) => 'flat/' + row.textContent)")
        assert names == sorted(client.prefix("flat/"))


def test_polls_keep_the_focus_and_the_selection(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    client.put("leased", "select me", lease=client.call("lease/grant", {"TTL": 600, "ID": 0x50})["ID"])
    client.call("auth/user/add", {"name": "carol", "password": "pw"})
    views = [("#/cluster", ".members [aria-haspopup]", "console/members"), ("#/leases", "tbody .button", "lease/leases"),
             ("#/users", ".users [aria-haspopup]", "auth/status"), ("#/keys/", ".changes a", "console/recent")]
    with browser(member) as page, writing(member):
        page.open()
        for i, (place, selector, poll) in enumerate(views):
            page.go(place)
            page.find(selector, then="found.focus(); window.chosen = found; return true")
            client.call("lease/grant", {"TTL": 600, "ID": i + 1})
            client.call("auth/role/add", {"name": f"role-{i}"})
            page.wait_for_requests(poll, {"#/keys/": 3, "#/users": 2}.get(place, 1))
            assert page.run("return document.activeElement === window.chosen"), place

        page.go("#/keys/leased")
        page.find("pre.value", "select me", "getSelection().selectAllChildren(found); return true")
        client.put("leased", "select me", lease=0x50)
        page.until(lambda: page.count(".versions > li") == 2, "the new version")
        assert page.run("return String(getSelection())") == "select me"


def test_typed_text_is_kept_or_asked_about(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    client.put("settings", '{"a": 1}')
    broken = '{"a": "two words, b": 2 x}"'
    with browser(member) as page, writing(member):
        page.open("#/keys/settings")
        page.click("#edit-key")
        page.type("textarea", broken)
        page.click(".editor-actions .button", "Format")
        page.wait("not valid JSON", ".key .problem")
        page.wait_for_requests("console/recent")
        page.press(Keys.ESCAPE)
        page.answer("Discard what you have typed?", yes=False)
        assert page.find("textarea").get_property("value") == broken
        page.type("textarea", '{"a":[1.0]}')
        page.click(".editor-actions .button", "Format")
        assert page.find("textarea").get_property("value") == '{\n  "a": [\n    1.0\n  ]\n}'
        page.press(Keys.ESCAPE)
        page.answer("Discard what you have typed?", yes=True)
        page.wait_gone("textarea")

        page.click("#new-key")
        page.drag(page.find("dialog input"), 400)
        page.type("dialog input", "draft")
        page.type("dialog textarea", "a long text")
        page.drag(page.find("dialog textarea"), 400)
        for _ in range(2):
            page.press(Keys.ESCAPE)
            page.answer("Discard what you have typed?", yes=False)
        page.press_with_control(Keys.ENTER)
        cluster.wait_until(lambda: client.get("draft") == "a long text", "the key is created")


def test_a_download_and_a_watch_continue_in_other_views(new_cluster, tmp_path) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    with browser(member) as page:
        page.download_to(tmp_path)
        page.open("#/watches")
        page.click(".watch-form .button")
        page.wait("Watching", ".watch-status")
        client.put("first", "1")
        page.click(".events a", "first")
        page.wait("History", ".key")
        client.put("second", "2")
        page.driver.back()
        page.wait("2 changes", ".watch-status")

        page.go("#/backups")
        with paused(member):
            page.click("main .button", "Download a snapshot")
            page.go("#/keys/")
            page.wait("Download a snapshot…", ".messages")
        page.wait("The snapshot was saved.", ".messages")
        (file,) = page.until(lambda: list(tmp_path.glob("*.db")), "the file")
        subprocess.run([os.path.join(os.path.dirname(cluster.KVORUM), "kvorumutl"), "snapshot", "status", file], check=True)

        member.kill()
        page.go("#/backups")
        page.click("main .button", "Download a snapshot")
        page.wait('"Download a snapshot" failed: The member is unreachable.', ".messages")


def test_the_keyboard_alone_is_enough(new_cluster) -> None:
    member = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start().members[0]
    client = member.client()
    put_many(client, [("app/a", "old"), ("app/b", "1")])

    def tab_to(name: str) -> None:
        for _ in range(60):
            page.press(Keys.TAB)
            if page.focused().startswith(name):
                return
        raise AssertionError(f"Tab does not reach {name}")

    with browser(member) as page, writing(member):
        page.open()
        page.wait("busy/", ".tree")
        page.press("/", Keys.DOWN)
        assert page.focused().startswith("app/")
        if page.count(".row[aria-expanded=true]") == 0:
            page.press(Keys.RIGHT)
        page.find(".row[aria-level='2']")
        page.press(Keys.DOWN, Keys.ENTER)
        page.wait("old", ".key-body")
        page.press("e", "not ")
        page.press_with_control(Keys.ENTER)
        page.wait("not old", "pre.value")
        assert page.focused() == "Edit"

        tab_to("Restore")
        page.press(Keys.ENTER)
        page.until(lambda: "+old" in page.text("dialog") and "Comparing" not in page.text("dialog"), "the preview")
        page.press(Keys.ENTER)
        cluster.wait_until(lambda: client.get("app/a") == "old", "the value is back")
        page.wait_gone("dialog")

        page.press("n")
        page.press_with_control("a")
        page.press("app/c", Keys.TAB, "3")
        page.press_with_control(Keys.ENTER)
        page.wait("app/c", ".key-header")
        page.wait("History", ".key")
        tab_to("More")
        page.press(Keys.ENTER, Keys.UP, Keys.ENTER)
        page.wait("Delete this key?", "dialog")
        page.press(Keys.ENTER)
        page.wait("This key was deleted", ".key")

        page.press_with_control("k")
        page.press("users", Keys.ENTER)
        page.wait("There are no users", "main")
        tab_to("New user")
        page.press(Keys.ENTER, "carol", Keys.TAB, "pw", Keys.ENTER)
        page.wait("carol", ".users")
        assert page.focused() == "New user"

        page.press("2")
        page.wait("healthy", ".members")
        tab_to("Actions for m1")
        page.wait_for_requests("console/members")
        page.press(Keys.ENTER, Keys.ESCAPE)
        assert page.focused() == "Actions for m1"
        page.check_quiet()


def test_an_open_users_view_writes_no_raft_entries(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    client = member.client()
    with browser(member) as page:
        page.open("#/users")
        page.wait("There are no roles", ".roles")
        client.call("auth/role/add", {"name": "later"})
        page.wait("later", ".roles")
        index = client.status()["raftIndex"]
        page.wait_for_requests("auth/status")
        assert client.status()["raftIndex"] == index


def test_a_costly_load_rests_after_failures(new_cluster) -> None:
    member = new_cluster(["kvorum"]).start().members[0]
    with browser(member) as page, writing(member):
        page.open("#/leases")
        # Each attempt fails after 10 seconds by the page's clock.
        page.run("const now = performance.now.bind(performance); window.attempts = 0; performance.now = () => now() + 10000 * attempts")
        page.intercept("console/usage", "window.attempts += 1; throw new TypeError()")
        page.go("#/keys/?busy/")
        page.until(lambda: page.run("return attempts") >= 2, "a second attempt")
        page.wait_for_requests("console/recent", 4)
        assert page.run("return attempts") == 2
