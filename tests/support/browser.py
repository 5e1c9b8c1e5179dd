"""A member's console in Chromium."""

import contextlib
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import cluster

try:
    from selenium import webdriver
    from selenium.webdriver.common.keys import Keys
except ImportError:  # pytest also collects the console's tests on machines that do not run them
    webdriver = Keys = None

__all__ = ["OVERHANGING", "TIMEOUT_SECONDS", "Browser", "Keys", "browser"]

TIMEOUT_SECONDS = 20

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

    def wait(self, text: str, selector: str = "body") -> str:
        """Waits for `text` in the selected elements, and returns their text."""
        def shown() -> str | None:
            found = self.text(selector)
            return found if text in found else None

        try:
            return cluster.wait_until(shown, f"{selector} shows {text!r}", TIMEOUT_SECONDS)
        except AssertionError as error:
            raise AssertionError(f"{error}; there is: {self.text()[:2000]!r}; {self.driver.get_log('browser')}") from error

    def find(self, selector: str, text: str = "", then: str = "return found") -> Any:
        """The first visible matching element with the text. `then`: a script action to apply to the element at once."""
        script = f"""const found = [...document.querySelectorAll(arguments[0])].find((element) =>
          element.getClientRects().length > 0 && element.textContent.includes(arguments[1]));
          if (found) {{ {then} }}"""
        return cluster.wait_until(lambda: self.driver.execute_script(script, selector, text),
                                  f"there is {selector} with {text!r}", TIMEOUT_SECONDS)

    def click(self, selector: str, text: str = "") -> None:
        self.find(selector, text, "found.click(); return true")

    def type(self, selector: str, text: str) -> None:
        element = self.find(selector)
        element.clear()
        element.send_keys(text)

    def press(self, *keys: str) -> None:
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def point_at(self, element: Any) -> None:
        webdriver.ActionChains(self.driver).move_to_element(element).perform()

    def resize(self, width: int, height: int = 900) -> None:
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})

    def check_quiet(self, *expected: str) -> None:
        """Checks that the browser has logged no script error and no violation of the content security policy."""
        bad = [entry["message"] for entry in self.driver.get_log("browser")
               if entry["level"] == "SEVERE" and not any(text in entry["message"] for text in expected)]
        assert not bad, bad


@contextlib.contextmanager
def browser(member: cluster.Member, *extra_flags: str) -> Iterator[Browser]:
    assert webdriver, f"{sys.executable} has no Selenium: run scripts/install --clients, and use /usr/bin/python3"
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
    driver = webdriver.Chrome(service=webdriver.chrome.service.Service(shutil.which("chromedriver")), options=options)
    try:
        yield Browser(driver, member)
    finally:
        driver.quit()
        shutil.rmtree(folder, ignore_errors=True)
