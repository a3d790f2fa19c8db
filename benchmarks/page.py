"""`python -m benchmarks.page`: how fast the page is, in Chromium, beside what is asked of it.

Needs two free cores. Names of cases as arguments measure only these: moves, runs, steps, frames, large, report,
positions.
"""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median, quantiles
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from rich.console import Console
from rich.table import Table

from tests.ui.browser.tab import opened, played, wait_for_runs, wait_until
from tests.ui.page.systems import tree

if TYPE_CHECKING:
    from playwright.sync_api import Page

MOVES = 30
REPLICATIONS = 5
FRAMES_S = 5
PAUSE_MS = 300
LARGE = """\
scenario: large
run: {duration: 1min, replications: 1}
nodes: {app: {count: 25, cores: 4}}
defaults: {calls: {balance: random}}
services:
  web: {nodes: app, instances: 25, steps: [{cpu: 1ms}, {parallel: [{call: cart}, {call: price}]}, {call: order}]}
  cart: {nodes: app, instances: 25, cpu: exponential(2ms)}
  price: {nodes: app, instances: 25, cpu: exponential(2ms)}
  order: {nodes: app, instances: 25, cpu: exponential(3ms)}
traffic: {users: {to: web, arrivals: poisson(5000/s)}}
"""
"""100 instances."""
LISTEN = """() => {
  const { ask } = page.source;
  page.source.ask = (question, take) => ask(question, async (update) => {
    await take(update);
    if (update.busy || question.state !== page.state) return;
    requestAnimationFrame(() => setTimeout(() => window.seen(update.runs ?? 0)));  // when it has been painted
  });
}"""
MOVE = """([changes, runs]) => new Promise((resolve) => {
  const begun_ms = performance.now();
  window.seen = (done) => done >= runs && resolve(performance.now() - begun_ms);
  page.change("a slider", ({ set }) => Object.assign(set, changes));
})"""
COUNT_FRAMES = """(for_s) => new Promise((resolve) => {
  const begun_ms = performance.now();
  let frames = 0;
  const count = (now) => {
    frames++;
    if (now - begun_ms < 1000 * for_s) requestAnimationFrame(count);
    else resolve((1000 * frames) / (now - begun_ms));
  };
  requestAnimationFrame(count);
})"""
STEP = """async () => {
  const begun_ms = performance.now();
  await page.inside.step(1);
  await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));  // when it has been painted
  return performance.now() - begun_ms;
}"""

Row = tuple[str, str, str]


def moves() -> Iterator[Row]:
    """From the move of a slider to the first new curves. Nobody has asked for these states before."""
    with microservices() as tab:
        for load, name in (("100%", "the file's load"), ("300%", "three times the load")):
            taken_ms = []
            for number in range(MOVES):
                taken_ms.append(change(tab, {"run.load": load, "defaults.calls.timeout": f"{150 + number}ms"}, runs=0))
                tab.wait_for_timeout(PAUSE_MS)
            slow_ms = quantiles(taken_ms, n=10)[-1]
            yield f"new curves, at {name}", f"{median(taken_ms):.0f} ms, 90 % in {slow_ms:.0f} ms", "≤ 150 ms"


def runs() -> Iterator[Row]:
    """From a change to the answer of five whole replications, and their comparison with those before."""
    with microservices() as tab:
        taken_ms = [change(tab, {"defaults.calls.timeout": f"{150 + number}ms"}, REPLICATIONS) for number in range(5)]
        yield f"{REPLICATIONS} replications", f"{median(taken_ms) / 1000:.2f} s", "≤ 3 s"


def steps() -> Iterator[Row]:
    """Measure the time from a step to its picture, within a recorded window of the event log."""
    views = {"watch-raft": "at=5.9", "quickstart": "variant=microservices&at=61&open=gateway,cart"}
    for name, view in views.items():
        with played(name, "--set", "run.replications=1") as address, opened(f"{address}#{view}") as (tab, _):
            wait_until(tab, "page.inside.shownLog && !page.clock.playing")
            tab.click("button:text-is('Messages')")
            taken_ms = [tab.evaluate(STEP) for _ in range(MOVES)]
            yield f"a step in {name}", f"{median(taken_ms):.0f} ms, at most {max(taken_ms):.0f} ms", "≤ 100 ms"
            tab.evaluate("() => { page.clock.speed = 0.1; page.play(true); }")
            yield f"inside {name}, playing", f"{tab.evaluate(COUNT_FRAMES, FRAMES_S):.0f} frames a second", "≥ 30"


def frames() -> Iterator[Row]:
    with TemporaryDirectory() as folder:
        file = Path(folder, "large.yaml")
        file.write_text(LARGE)
        with played(file) as address, opened(address) as (tab, _):
            wait_for_runs(tab, 1)
            tab.evaluate("() => { page.clock.speed = 8; page.play(true); }")  # many requests under way
            for view in ("services", "machines"):
                tab.evaluate("(view) => page.show(view)", view)
                yield f"100 instances, as {view}", f"{tab.evaluate(COUNT_FRAMES, FRAMES_S):.0f} frames a second", "≥ 30"


def large() -> Iterator[Row]:
    """200 services, of which each request passes all: 10,000 calls a second for 30 s. One of them is too slow."""
    with TemporaryDirectory() as folder, opened("about:blank") as (tab, wrong):
        file = Path(folder, "tree.yaml")
        file.write_text(tree(200, slow=150))
        begun_s = time.perf_counter()
        with played(file) as address:
            tab.goto(address)
            wait_for_runs(tab, 1)
            yield "200 services, from the command to the answer", f"{time.perf_counter() - begun_s:.2f} s", "≤ 4 s"
            tab.evaluate(LISTEN)
            for runs, name, first in ((0, "new curves", 90), (1, "the answer", 100)):
                taken_ms = []
                for number in range(1, 8):
                    tab.wait_for_timeout(PAUSE_MS)
                    taken_ms.append(change(tab, {"run.load": f"{first + number}%"}, runs))
                yield f"200 services, from a slider to {name}", f"{median(taken_ms) / 1000:.2f} s", "≤ 1 s"
            wrong[:] = [text for text in wrong if not text.startswith(address)]  # the tab was open before the server


def report() -> Iterator[Row]:
    yield from written("a report of six variants", "≤ 1 MB, ≤ 1 s", "cache")


def positions() -> Iterator[Row]:
    """A hundred of a slider, for two variants. Below saturation, where runs are short."""
    over = ("--over", "run.load=50%..150%:100", "--replications", "1")
    yield from written("a report with 200 positions", "≤ 3 MB", "quickstart", *over)


def written(name: str, asked: str, *arguments: str) -> Iterator[Row]:
    """The size of a report, and how long it takes to open."""
    with TemporaryDirectory() as folder:
        file = Path(folder, "report.html")
        command = [sys.executable, "-m", "sim", "report", *arguments, "--out", str(file), "--quiet"]
        subprocess.run(command, check=True)
        with opened(file.as_uri()) as (tab, _):
            begun_s = time.perf_counter()
            tab.reload()
            wait_for_runs(tab, 1)
            opened_s = time.perf_counter() - begun_s
        yield name, f"{file.stat().st_size / 1e6:.2f} MB, opens in {opened_s:.2f} s", asked


@contextmanager
def microservices() -> Iterator[Page]:
    """The quickstart's, after all replications."""
    with (
        played("quickstart", "--set", f"run.replications={REPLICATIONS}") as address,
        opened(f"{address}#answer", show=None) as (tab, _),
    ):
        wait_for_runs(tab, REPLICATIONS)
        tab.get_by_role("button", name="microservices").click()
        tab.wait_for_timeout(PAUSE_MS)
        wait_for_runs(tab, REPLICATIONS)
        tab.evaluate(LISTEN)
        yield tab


def change(tab: Page, changes: dict[str, str], runs: int) -> float:
    """Milliseconds until the answer of so many runs is on the screen; 0: the first curves, while a run grows."""
    return float(tab.evaluate(MOVE, [changes, runs]))


CASES = {case.__name__: case for case in (moves, runs, steps, frames, large, report, positions)}


def main(*chosen: str) -> None:
    table = Table("", "measured", "asked")
    for name in chosen or CASES:
        for row in CASES[name]():
            table.add_row(*row)
    Console(width=100).print(table)


if __name__ == "__main__":
    main(*sys.argv[1:])
