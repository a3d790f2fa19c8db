"""A real browser tab with the page in it. Chromium has to be on the machine; Playwright drives it."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.request import ProxyHandler, build_opener

from typer.testing import CliRunner

from sim.scenario.gallery import gallery_scenarios
from sim.ui.cli import app

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

NAMES = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "google-chrome-stable")
"""The headless shell is preferred: it has the same engine, but no user interface to start and draw."""
QUIET = ("--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update")
SOFTWARE_RENDERING = ("--disable-gpu", "--disable-software-rasterizer")
"""Draw directly on the CPU, instead of emulating a GPU."""
PATIENCE_S = 180
"""For a kernel that has to be compiled first."""
AXE = Path(sys.prefix) / "axe" / "node_modules" / "axe-core" / "axe.min.js"
"""Where `make browser` puts the checker of accessibility."""
CHOOSE_VIEW = """(view) => Object.defineProperty(window, "page", {
  configurable: true,
  set(page) {
    Object.defineProperty(window, "page", { value: page, writable: true });
    page.show(view);
  },
})"""


def short_quickstart() -> str:
    """Return the quickstart with two replications of 24 s. The server would run all ten after each change."""
    text = gallery_scenarios()["quickstart"].read_text("utf-8")
    text = text.replace("2min, warmup: 20s, replications: 10", "24s, warmup: 4s, replications: 2")
    return text.replace("at: 60s, crash: app-2, for: 10s", "at: 8s, crash: app-2, for: 2s")


def chromium() -> str | None:
    """The program; DSIM_CHROMIUM names one that is elsewhere."""
    return os.environ.get("DSIM_CHROMIUM") or next(filter(None, map(shutil.which, NAMES)), None)


@contextmanager
def played(file: str | Path, *options: str) -> Iterator[str]:
    """`dsim play` as a process of its own; gives the page's address."""
    command = [sys.executable, "-m", "sim", "play", str(file), "--no-browser", *options]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout
            found = re.search(r"http://127\.0\.0\.1:\d+/\S+/(#variant\S+)?", server.stdout.readline())
            assert found
            yield found.group()
        finally:
            server.terminate()


def write_report(*arguments: str) -> None:
    """Run `dsim report` in this process, because starting others takes longer than the simulations."""
    result = CliRunner().invoke(app, ["report", *arguments, "--workers", "1"])
    assert result.exit_code == 0, result.output


@dataclass(frozen=True)
class Server:
    """A running `dsim play`, and the file that it watches."""

    file: Path
    address: str

    def show(self, text: str) -> None:
        """Write a scenario to the file, and wait until the server has loaded it."""
        if self.file.read_bytes() != text.encode():  # otherwise the server could reload it during the test
            self.file.write_bytes(text.encode())
        deadline = time.monotonic() + PATIENCE_S
        while self._loaded_text() != text:
            assert time.monotonic() < deadline, "the server did not load the file"
            time.sleep(0.05)

    def _loaded_text(self) -> str:
        with build_opener(ProxyHandler({})).open(f"{self.address}open") as response:
            return str(json.load(response)["file"]["text"])


@contextmanager
def launched() -> Iterator[Browser]:
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=[*QUIET, *SOFTWARE_RENDERING])
        yield browser
        browser.close()


@contextmanager
def opened(
    address: str,
    size: tuple[int, int] = (1280, 800),
    *,
    dark: bool = False,
    motion: bool = True,
    browser: Browser | None = None,
    show: str | None = "services",
) -> Iterator[tuple[Page, list[str]]]:
    """Open a tab with an empty profile, in `browser` or in a new one.

    Yields the tab, and everything that went wrong so far in it and in further tabs of `tab.context`: errors and
    warnings of the console, and requests to other places. If there is any in the end, the test fails.
    Without `motion`, the page does not replay its run over and over, which keeps a core busy.
    `show` is chosen as the picture's view, as by its button; with None, the page chooses.
    """
    wrong: list[str] = []
    with nullcontext(browser) if browser else launched() as running:
        tabs = running.new_context(
            viewport={"width": size[0], "height": size[1]},
            color_scheme="dark" if dark else "light",
            reduced_motion="no-preference" if motion else "reduce",
        )
        tabs.on(
            "console",
            lambda said: wrong.append(f"{said.text} at {said.location}") if said.type in ("error", "warning") else None,
        )
        tabs.on("weberror", lambda error: wrong.append(str(error.error)))
        if show:
            tabs.add_init_script(f"({CHOOSE_VIEW})({json.dumps(show)})")
        own = ("/".join(address.split("/")[:4]), "data:", "blob:", "file:")
        tabs.on("request", lambda request: None if request.url.startswith(own) else wrong.append(request.url))
        tabs.set_default_timeout(1000 * PATIENCE_S)  # Playwright's 30 s are too short on a loaded machine
        with closing(tabs):
            tab = tabs.new_page()
            tab.goto(address)
            try:
                yield tab, wrong
            finally:
                assert not wrong, wrong  # also after a failure, which it may explain


def check_access(tab: Page, within: str = "html", only: str | None = None) -> None:
    """axe-core finds no violation in what is shown now. Without axe-core nothing is checked."""
    if not AXE.exists():
        return
    if not tab.evaluate("'axe' in window"):
        tab.evaluate(AXE.read_text("utf-8"))
    options = {"resultTypes": ["violations"], "preload": False} | ({"runOnly": [only]} if only else {})
    found = tab.evaluate("(given) => axe.run(...given).then((found) => found.violations)", [within, options])
    assert not found, [(violation["id"], [node["html"][:100] for node in violation["nodes"]]) for violation in found]


def wait_until(tab: Page, true: str) -> None:
    """Wait until the JavaScript expression `true` holds. It does not hold while the page lacks what it reads.

    Playwright's own waiting needs `eval`, which the page forbids.
    """
    poll = f"""async () => {{
      for (const end = Date.now() + {1000 * PATIENCE_S}; Date.now() < end; ) {{
        try {{ if ({true}) return true }} catch {{}}
        await new Promise((resolve) => setTimeout(resolve, 15));
      }}
    }}"""
    assert tab.evaluate(poll), f"never true: {true}"


def wait_for_runs(tab: Page, runs: int) -> None:
    """Until the answer to the latest change counts so many."""
    settled = "page.isAnswered && page.result === page.last && !document.querySelector('#answer.growing')"
    wait_until(tab, f"Boolean(window.page?.last) && {settled} && page.last.runs >= {runs}")


def try_changes(tab: Page) -> None:
    """Ask for the reruns that test the cause, and wait for their outcome."""
    tab.click("#try-changes")
    wait_until(tab, "page.last.cause.is_tested && !page.isTestingCause")
