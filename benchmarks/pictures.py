"""`make pictures`: a film and three pictures of the page for docs/guide/page.md.

Needs Chromium. Another machine has other fonts, and so other pictures.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
from PIL import Image

from benchmarks.gallery import shrink
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.picture import seek
from tests.ui.browser.tab import opened, played, try_changes, wait_for_runs, wait_until

if TYPE_CHECKING:
    from playwright.sync_api import Page

PICTURES = Path(__file__).resolve().parents[1] / "docs/pictures"
SCREEN = 1280, 800
FRAME_MS = 250
FILMED = (4.85, 5.0, 0.025), (5.0, 5.92, 0.08), (5.93, 6.01, 0.005), (6.01, 6.2, 0.025)
"""The start, end and step of each part of the film, in simulated seconds."""
OWN_VARIANT = """async (variant) => {
  const state = { variant, set: {}, acts: [] };
  await page.source.ask({ state, before: null, view: null }, () => {}); // until all sliders have been found
  page.last = null;
  page.state = state;
  await page.open();
}"""
GHOST_IS_THERE = "!page.before || page.before.view === page.last.view"


@contextmanager
def shown(name: str, variant: str, runs: int, size: tuple[int, int]) -> Iterator[Page]:
    """The page with a variant as if the file had no other before it, after so many runs."""
    with played(name) as address, opened(f"{address}#answer", size) as (tab, _):
        tab.emulate_media(reduced_motion="reduce")  # nothing fades
        wait_for_runs(tab, 1)
        tab.evaluate(OWN_VARIANT, variant)
        wait_for_runs(tab, runs)
        tab.evaluate("() => { page.before = null; page.emit('result'); }")
        yield tab


def film() -> None:
    """A Raft election, slowed down while the votes travel."""
    frames = []
    with played("watch-raft") as address, opened(f"{address}#answer", SCREEN, motion=False) as (tab, _):
        wait_for_runs(tab, 3)
        for time_s in np.concatenate([np.arange(*period) for period in FILMED]).tolist():
            seek(tab, time_s)
            pixels = np.asarray(Image.open(BytesIO(tab.screenshot())).convert("RGB"))
            is_pale = pixels.min(axis=2, keepdims=True) > 220  # rounding would tint the backgrounds
            frames.append(Image.fromarray(np.where(is_pale, pixels, 15 * np.round(pixels / 15)).astype(np.uint8)))
    looks = {"duration": FRAME_MS, "loop": 0, "lossless": True, "method": 2}
    frames[0].save(PICTURES / "page.webp", save_all=True, append_images=frames[1:], **looks)


def canvas() -> None:
    """Two designs on the canvas, while an instance is down."""
    with played("quickstart") as address, opened(f"{address}#new", SCREEN, motion=False) as (tab, _):
        drawing = Canvas(tab)
        drawing.draw_shop()
        wait_for_runs(tab, 5)
        try_changes(tab)
        take(tab, 5, 35, "page")


def storm() -> None:
    """An outage that never ends."""
    with shown("retry-storm", "four_tries", 12, SCREEN) as tab:
        take(tab, 12, 75, "retry-storm")


def request() -> None:
    """Where one request lost its time."""
    with shown("quickstart", "microservices", 10, SCREEN) as tab:
        tab.evaluate("page.openTrace(64, true)")
        tab.wait_for_selector("#trace:not([hidden]) tbody tr")
        take(tab, 10, 64, "request")


def take(tab: Page, runs: int, time_s: float, name: str) -> None:
    tab.mouse.move(0, 0)
    wait_for_runs(tab, runs)
    wait_until(tab, GHOST_IS_THERE)
    tab.evaluate("(time_s) => page.seek(time_s)", time_s)
    path = PICTURES / f"{name}.png"
    tab.screenshot(path=path)
    shrink(path, path)


def main() -> None:
    for draw in (canvas, storm, request, film):
        print(draw.__doc__, flush=True)
        draw()


if __name__ == "__main__":
    main()
