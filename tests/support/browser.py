"""A member's console in Chromium."""

import contextlib
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from selenium import webdriver
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support import expected_conditions
from selenium.webdriver.support.select import Select

import cluster

__all__ = ["TIMEOUT_SECONDS", "Browser", "Keys", "browser"]

TIMEOUT_SECONDS = 40
WIDTHS = (360, 690, 1050, 1440)  # the narrowest of each layout, and a desktop

# Finds the elements that extend past the right edge of the window.
OVERHANGING = """
  return [...document.querySelectorAll('body *')].filter((element) => {
    const box = element.getBoundingClientRect();
    return box.width > 0 && box.right > innerWidth + 1 && !element.closest('svg, .only-screen-reader');
  }).map((element) => element.outerHTML.slice(0, 200));"""


class Browser:
    """A page of a member's console."""

    def __init__(self, driver: Any, member: cluster.Member) -> None:
        self.driver = driver
        self.member = member

    def open(self, place: str = "#/keys/") -> None:
        self.driver.get("about:blank")
        self.driver.get(f"http://{self.member.endpoint}/console/{place}")

    def go(self, place: str) -> None:
        self.driver.execute_script("location.hash = arguments[0]", place)

    def text(self, selector: str = "body") -> str:
        return self.driver.execute_script(
            "return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText).join('\\n')", selector)

    def run(self, script: str, *arguments: Any) -> Any:
        return self.driver.execute_script(script, *arguments)

    def until(self, condition: Callable[[], Any], what: str) -> Any:
        """Waits for a condition, and returns its value. A failure shows the page's text and the browser's log."""
        try:
            return cluster.wait_until(condition, what, TIMEOUT_SECONDS)
        except AssertionError as error:
            raise AssertionError(f"{error}; there is: {self.text()[-3000:]!r}; {self.driver.get_log('browser')[-10:]}") from error

    def wait(self, text: str, selector: str = "body") -> str:
        """Waits for `text` in the selected elements, and returns their text."""
        def shown() -> str | None:
            found = self.text(selector)
            return found if text in found else None

        return self.until(shown, f"{selector} shows {text!r}")

    def count(self, selector: str) -> int:
        return self.run("return document.querySelectorAll(arguments[0]).length", selector)

    def wait_gone(self, selector: str) -> None:
        self.until(lambda: self.count(selector) == 0, f"{selector} is gone")

    def wait_for_requests(self, path: str, count: int = 2) -> None:
        """Waits until the page has completed `count` more calls of /v3/`path`."""
        self.run("performance.setResourceTimingBufferSize(10000); performance.clearResourceTimings()")
        script = "return performance.getEntriesByType('resource').filter(({ name }) => name.endsWith(arguments[0])).length"
        self.until(lambda: self.run(script, f"/v3/{path}") >= count, f"{count} calls of {path}")

    def intercept(self, path: str, script: str) -> None:
        """Until the next page load, `script` answers the calls of /v3/`path`. In the script, `send()` makes the real call."""
        self.run(f"""const [path, original] = [arguments[0], fetch];
          const answer = async (send) => {{ {script} }};
          window.fetch = (url, options) => url.endsWith(path) ? answer(() => original(url, options)) : original(url, options);""", f"/v3/{path}")

    def find(self, selector: str, text: str = "", then: str = "return found") -> Any:
        """The first visible matching element with the text. `then`: a script action to apply to the element at once."""
        script = f"""const found = [...document.querySelectorAll(arguments[0])].find((element) =>
          element.textContent.includes(arguments[1]) && element.getClientRects().length > 0);
          if (found) {{ {then} }}"""
        return self.until(lambda: self.run(script, selector, text), f"there is {selector} with {text!r}")

    def click(self, selector: str, text: str = "") -> None:
        self.find(selector, text, "found.click(); return true")

    def type(self, selector: str, text: str) -> None:
        element = self.find(selector)
        element.clear()
        element.send_keys(text)

    def select(self, name: str, value: str) -> None:
        Select(self.find(f"select[name={name}]")).select_by_value(value)

    def press(self, *keys: str) -> None:
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def press_with_control(self, key: str) -> None:
        webdriver.ActionChains(self.driver).key_down(Keys.CONTROL).send_keys(key).key_up(Keys.CONTROL).perform()

    def drag(self, element: Any, right: int) -> None:
        """Presses the mouse button on an element, and releases the button `right` pixels further."""
        webdriver.ActionChains(self.driver).click_and_hold(element).move_by_offset(right, 0).release().perform()

    def answer(self, question: str, *, yes: bool) -> None:
        """Answers the browser's own confirmation."""
        alert = cluster.wait_until(lambda: expected_conditions.alert_is_present()(self.driver), question, TIMEOUT_SECONDS)
        assert question in alert.text, alert.text
        (alert.accept if yes else alert.dismiss)()

    def choose(self, anchor: str, item: str) -> None:
        """Opens the menu of the button `anchor`, and clicks an item."""
        self.click(anchor)
        self.click(".menu button", item)

    def submit(self) -> None:
        self.click("dialog [type=submit]")

    def log_in(self, user: str, password: str) -> None:
        self.type("dialog input[name=username]", user)
        self.type("dialog input[name=password]", password)
        self.submit()

    def focused(self) -> str:
        """The accessible name or the text of the element that has the focus."""
        return self.run("const { activeElement: it } = document; return it === document.body ? '' : it.ariaLabel ?? it.textContent")

    def use_language(self, language: str) -> None:
        self.run("localStorage.setItem('kvorum.language', arguments[0])", language)
        self.driver.refresh()

    def download_to(self, folder: str | os.PathLike[str]) -> None:
        self.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(folder)})

    def point_at(self, element: Any) -> None:
        webdriver.ActionChains(self.driver).move_to_element(element).perform()

    def resize(self, width: int, height: int = 900) -> None:
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})

    def check_widths(self) -> None:
        """Checks that nothing sticks out of the window, at any of the widths."""
        for width in WIDTHS:
            self.resize(width)
            hanging = self.run(OVERHANGING)
            assert not hanging, f"{self.driver.current_url}, {width} px: {hanging}"

    def check_quiet(self, *expected: str) -> None:
        """Checks that the browser has logged no script error and no violation of the content security policy."""
        bad = [entry["message"] for entry in self.driver.get_log("browser")
               if entry["level"] == "SEVERE" and not any(text in entry["message"] for text in expected)]
        assert not bad, bad


@contextlib.contextmanager
def browser(member: cluster.Member, *extra_flags: str) -> Iterator[Browser]:
    folder = tempfile.mkdtemp(prefix="kvorum-browser-")
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    flags = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
             "--disable-component-update", "--disable-sync", "--hide-scrollbars", "--lang=en", "--window-size=1440,900",
             f"--user-data-dir={folder}", *extra_flags]
    if os.geteuid() == 0:
        flags.append("--no-sandbox")
    for flag in flags:
        options.add_argument(flag)
    driver = webdriver.Chrome(service=webdriver.ChromeService(shutil.which("chromedriver")), options=options)
    try:
        yield Browser(driver, member)
    finally:
        driver.quit()
        shutil.rmtree(folder, ignore_errors=True)
