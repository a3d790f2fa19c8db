"""Compare a site in Chromium with native dsim: download size, time to the first answer, speed and results.

python -m benchmarks.site            # five scenarios; the fastest of several alternating runs
python -m benchmarks.site --gallery  # one run of every variant in the gallery
python -m benchmarks.site --check DIR  # open every card of a built site, and simulate its first answer
"""

import argparse
import gzip
import json
import time
from collections import Counter
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import numpy as np

import sim
from sim.core.startup import enable_garbage_collector
from sim.scenario.gallery import gallery_scenarios
from sim.ui.site.content import SiteEntry, read_entries
from tests.ui.browser.site import IS_LIVE, first_answer, in_worker, measure_run, open_cards, served
from tests.ui.browser.tab import opened, wait_for_runs, wait_until

if TYPE_CHECKING:
    from playwright.sync_api import Page

SCENARIOS = ("quickstart", "retry-storm", "etcd-sizing", "stream-lag", "database-failover")
REPEATS, VISITS = 5, 3
SETTLE_S = 5.0
"""Time for the page's own background runs to end."""


def print_download(folder: Path) -> None:
    files = [path.read_bytes() for path in folder.rglob("*") if path.is_file()]
    plain, compressed = (sum(map(len, parts)) / 1e6 for parts in (files, map(gzip.compress, files)))
    print(f"download: {compressed:.1f} MB with gzip, {plain:.1f} MB from a host that does not compress")


def print_first_motion(address: str) -> None:
    for _ in range(VISITS):
        with opened(address) as (tab, _):
            wait_until(tab, "document.querySelector('.dots') && page.clock.time_s > 8")
            print(f"first visit: the home page moves after {tab.evaluate('performance.now()') / 1000:.2f} s")


def check_site(folder: Path) -> None:
    with served(folder) as address, opened(address, motion=False) as (home, _):
        print(f"{len(list(open_cards(home)))} cards open", flush=True)
        tab = home.context.new_page()
        tab.goto(f"{address}play.html")
        wait_for_runs(tab, 1)
        stored = [json.loads(path.read_bytes()) for path in sorted(folder.glob("*/stored/*.json"))]
        files = [content["file"] for content in stored if "example" not in content]
        for file in sorted(files, key=lambda file: "\ncode:" in file["text"]):  # no scenario opens after a lab's code
            print(f"{file['name']}: {in_worker(tab, first_answer, file['name'], file['text'])}", flush=True)


def print_first_answer(address: str) -> None:
    for _ in range(VISITS):
        with opened(f"{address}play.html?open=quickstart", motion=False) as (tab, _):
            times_s = []
            for condition in ("page.last", IS_LIVE):
                wait_until(tab, condition)
                times_s.append(tab.evaluate("performance.now()") / 1000)
        print("first visit: stored result after {:.1f} s, simulated answer after {:.1f} s".format(*times_s))


def agreement(native: dict[str, Any], browser: dict[str, Any]) -> str:
    if native["counts"] != browser["counts"]:
        return "different counts"
    if native["means_s"] == browser["means_s"]:
        return "bit for bit"
    return "means within 1e-9" if np.allclose(native["means_s"], browser["means_s"], 1e-9, 0) else "different means"


def print_runs(tab: Page, entries: list[SiteEntry], *, all_variants: bool) -> None:
    ratios, outcomes = [], Counter[str]()
    for entry in entries:
        assert entry.file
        text = entry.file.text
        for variant in sim.load_text(text, entry.name).variants[: None if all_variants else 1]:
            repeats = range(1 if all_variants else REPEATS)
            pairs = [(measure_run(text, variant), in_worker(tab, measure_run, text, variant)) for _ in repeats]
            native_s, browser_s = (min(run["wall_s"] for run in runs) for runs in zip(*pairs, strict=True))
            ratios.append(browser_s / native_s)
            outcomes[outcome := agreement(*pairs[-1])] += 1
            times = f"native {native_s:.3f} s, browser {browser_s:.3f} s, {ratios[-1]:.1f} times"
            print(f"{entry.name} {variant}: {times}; {outcome}", flush=True)
    print(f"median {median(ratios):.1f} times the native time; {dict(outcomes)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gallery", action="store_true")
    parser.add_argument("--check", type=Path, metavar="DIR")
    arguments = parser.parse_args()
    if arguments.check:
        check_site(arguments.check.resolve())
        return
    is_gallery = arguments.gallery
    entries = read_entries(() if is_gallery else SCENARIOS)
    with TemporaryDirectory() as scratch, served(folder := Path(scratch, "site")) as address:
        sim.site(folder, "quickstart")
        enable_garbage_collector()
        print_download(folder)
        print_first_motion(address)
        print_first_answer(address)
        with opened(f"{address}play.html", motion=False) as (tab, _):
            wait_for_runs(tab, 2)
            time.sleep(SETTLE_S)
            print_runs(
                tab,
                [e for e in entries if e.file and not e.lesson and e.name in gallery_scenarios()],
                all_variants=is_gallery,
            )


if __name__ == "__main__":
    main()
