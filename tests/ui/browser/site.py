"""Serve a site from a plain file server, and run Python in its worker."""

import inspect
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING, Any

from tests.ui.browser.tab import wait_until

if TYPE_CHECKING:
    from playwright.sync_api import Page

IS_LIVE = "page.last && !page.notices.has('stored')"
"""True once the page shows a result that the browser has simulated."""
IS_DRAWN = "document.querySelector('.card') && (page.last || document.querySelector('#goals li'))"
NO_WORKER = "window.Worker = class { postMessage(request) { window.sent ??= request[2] } }"
CLIPPED = """[...document.querySelectorAll("html, #header *, #guide *, #score *, #welcome h1, #outcome, .gallery li")]
  .filter((one) => one.clientWidth && one.scrollWidth > one.clientWidth + 1 && !one.matches("input"))
  .map((one) => one.outerHTML.slice(0, 100))"""


class _PlainHandler(SimpleHTTPRequestHandler):
    def __init__(self, requests: list[str], *arguments: Any, directory: Path) -> None:
        self._requests = requests
        super().__init__(*arguments, directory=directory)

    def log_message(self, *arguments: Any) -> None:
        self._requests.append(self.requestline)

    def guess_type(self, path: Any) -> str:
        known = {".html": "text/html", ".js": "text/javascript", ".css": "text/css"}
        return known.get(Path(path).suffix, "application/octet-stream")


@contextmanager
def served(folder: Path, requests: list[str] | None = None) -> Iterator[str]:
    """Serve a folder below a sub-path on loopback, and yield its address. `requests` collects what is asked."""
    handler = partial(_PlainHandler, [] if requests is None else requests, directory=folder.parent)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/{folder.name}/"
        finally:
            server.shutdown()


def press(tab: Page, name: str) -> None:
    tab.locator(f"button:text-is('{name}')").first.click()


def check_layout(tab: Page) -> None:
    """Check that nothing beside the picture is wider than its place, on a phone and on two laptops."""
    for width, height in (390, 844), (1280, 720), (1440, 900):
        tab.set_viewport_size({"width": width, "height": height})
        tab.evaluate("new Promise((go) => requestAnimationFrame(() => requestAnimationFrame(go)))")
        assert not tab.evaluate(CLIPPED), (width, tab.evaluate(CLIPPED))


def open_cards(tab: Page, selector: str = ".gallery [data-page] a") -> Iterator[str]:
    """Follow links of the home page without starting the simulator. Yield each name once its picture is drawn."""
    tab.add_init_script(NO_WORKER)
    for address in tab.locator(selector).evaluate_all("(links) => links.map(({ href }) => href)"):
        tab.goto(address)
        wait_until(tab, f"document.querySelector('.example') || {IS_DRAWN}")
        yield address.partition("open=")[2]


async def first_answer(name: str, text: str) -> str:
    """Return the first headline of a scenario, a challenge, or the starting code of a lab."""
    import json

    from sim.ui.site.worker import SiteWorker

    worker = SiteWorker(runs_code=True)
    start = await anext(worker.replies("start", json.dumps({"file": {"name": name, "text": text, "changes": []}})))
    if start["challenge"]:
        await anext(worker.replies("show", json.dumps(start["challenge"]["start"])))
    state = {"variant": start["opening"]["baseline"], "set": {}, "acts": []}
    async for line in worker.replies("ask", json.dumps({"state": state})):
        if "error" in line or "answer" in line:
            break
    (worker._session or worker._exercise.session).close()
    assert "error" not in line, line
    return line["answer"]["text"]


def in_worker(tab: Page, function: Callable[..., Any], *arguments: Any) -> Any:
    """Call a function that imports what it needs on the tab's Pyodide, and return its result through JSON."""
    call = f"{'await ' if inspect.iscoroutinefunction(function) else ''}{function.__name__}(*{arguments!r})"
    code = f"{inspect.getsource(function)}\nimport json\njson.dumps({call})"
    return json.loads(tab.workers[-1].evaluate("(code) => pyodide.runPythonAsync(code)", code))


def measure_run(text: str, variant: str | None = None, replication: int = 0) -> dict[str, Any]:
    """Simulate one run as the page does, and return its wall time, and the counts and mean latency of every scope."""
    import time

    from sim.engine.observed.blame import default_tracing
    from sim.scenario.loader import load_untrusted_text
    from sim.ui.page.running.worker import simulate_for_page

    scenario = load_untrusted_text(text, "measured.yaml")
    model, started_s = scenario.resolve(variant or scenario.baseline), time.perf_counter()
    run = simulate_for_page(model, replication, default_tracing(model), lambda windows: None, lambda: True)
    return {
        "wall_s": time.perf_counter() - started_s,
        "counts": [run.events, run.stopped, *(dict(scope.cohort.outcomes) for scope in run.scopes)],
        "means_s": [scope.latency.mean_s for scope in run.scopes if scope.latency.count],
    }
