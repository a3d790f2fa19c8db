"""`make pictures`: the film at the top of README.md, and three pictures of the page for docs/guide/page.md.

Needs Chromium. Another machine has other fonts, and so other pictures.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING

from PIL import Image, ImageDraw

from benchmarks.gallery import shrink
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import opened, played, wait_for_runs, wait_until

if TYPE_CHECKING:
    from playwright.sync_api import Locator, Page

PICTURES = Path(__file__).resolve().parents[1] / "docs/pictures"
WINDOW, WIDTH = (1088, 680), 960
"""Of the film: the browser's window, and what is kept of it."""
SCREEN = 1280, 800
FRAME_S = 0.1
SEVERAL = (1, 1, 2, 2, 4, 4, 8, 8, 10)
"""Runs that have ended so many frames after a change. The page is as fast on two free cores."""
HAND = ((0, 0), (0, 23), (5.4, 18), (9.4, 27), (13.5, 25.2), (9.5, 16.6), (16, 16))
"""A mouse pointer, in pixels."""
OWN_VARIANT = """async (variant) => {
  const state = { variant, set: {}, acts: [] };
  await page.source.ask({ state, before: null, view: null }, () => {}); // until all sliders have been found
  page.last = null;
  page.state = state;
  await page.open();
}"""
GHOST_IS_THERE = "!page.before || page.before.view === page.last.view"
HOLD_THE_CLOCK = """() => {
  const { clock } = page;
  page.play(false);
  clock.play = (on) => { clock.playing = on; page.emit("clock"); };
  clock.play(true);
}"""
SHOW_RUNS_IN_TURN = """() => {
  const ask = page.source.ask;
  const turn = () => new Promise((resolve) => setTimeout(resolve, 10));
  window.runs = 0;
  page.source.ask = (question, take) => {
    let isFirst = true;
    return ask(question, async (update) => {
      if (update.growing || update.busy) return;
      while (!isFirst && update.runs > runs) await turn();
      isFirst = false;
      await take(update);
    });
  };
}"""
NEXT_FRAME = """(frame_s) => {
  const { clock } = page;
  if (clock.playing) clock.time_s += frame_s * clock.speed;
  page.emit("clock");
  return new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
}"""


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


class Film:
    """What a hand does on the page. Each frame waits for its run, however busy the machine is."""

    def __init__(self, tab: Page, begin_s: float) -> None:
        self._tab = tab
        self._frames: list[Image.Image] = []
        self._x, self._y = WINDOW[0] * 0.45, WINDOW[1] * 0.8
        self._since_change = len(SEVERAL)
        self._state = ""
        tab.evaluate(HOLD_THE_CLOCK)
        tab.evaluate(SHOW_RUNS_IN_TURN)
        tab.evaluate("(time_s) => { page.clock.time_s = time_s; }", begin_s)

    def wait(self, frames: int) -> None:
        for _ in range(frames):
            self._frames.append(self._frame())

    def move(self, x: float, y: float, frames: int) -> None:
        """Slow at both ends, as hands are."""
        from_x, from_y = self._x, self._y
        for frame in range(1, frames + 1):
            way = frame / frames
            way = way * way * (3 - 2 * way)
            self._x, self._y = from_x + way * (x - from_x), from_y + way * (y - from_y)
            self._tab.mouse.move(self._x, self._y)
            self.wait(1)

    def click(self, what: Locator, frames: int = 7) -> None:
        box = what.bounding_box()
        assert box
        self.move(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2, frames)
        self._tab.mouse.click(self._x, self._y)

    def drag(self, slider: Locator, to: int, frames: int) -> None:
        """Take the slider by its thumb."""
        place = """(slider, at) => {
          const { left, top, width, height } = slider.getBoundingClientRect();
          const thumb = 1.35 * parseFloat(getComputedStyle(document.documentElement).fontSize);
          return [left + thumb / 2 + ((width - thumb) * at) / slider.max, top + height / 2];
        }"""
        x, y = slider.evaluate(place, int(slider.input_value()))
        self.move(x, y, 7)
        self._tab.mouse.down()
        x, y = slider.evaluate(place, to)
        self.move(x, y, frames)
        self._tab.mouse.up()

    def save(self, path: Path) -> None:
        first, *others = [frame.point(lambda value: 15 * round(value / 15)) for frame in self._frames]  # fewer colours
        looks = {"duration": round(1000 * FRAME_S), "loop": 0, "lossless": True, "method": 4, "minimize_size": True}
        first.save(path, save_all=True, append_images=others, **looks)

    def _frame(self) -> Image.Image:
        state = self._tab.evaluate("JSON.stringify(page.state)")
        self._since_change = self._since_change + 1 if state == self._state else 0
        self._state = state
        runs = SEVERAL[min(self._since_change, len(SEVERAL) - 1)]
        self._tab.evaluate("(most) => { window.runs = most; }", runs)
        wait_for_runs(self._tab, runs)
        wait_until(self._tab, GHOST_IS_THERE)
        self._tab.evaluate(NEXT_FRAME, FRAME_S)
        picture = Image.open(BytesIO(self._tab.screenshot())).convert("RGB")
        size = WIDTH, round(WIDTH * WINDOW[1] / WINDOW[0])
        return with_pointer(picture, self._x, self._y).resize(size, Image.Resampling.LANCZOS)


def with_pointer(picture: Image.Image, x: float, y: float) -> Image.Image:
    """Drawn four times as large, since Pillow's lines have steps."""
    layer = Image.new("RGBA", (120, 120))
    corners = [(4 * (u + 1), 4 * (v + 1)) for u, v in HAND]
    ImageDraw.Draw(layer).polygon(corners, "black", "white", 5)
    small = layer.resize((30, 30), Image.Resampling.LANCZOS)
    picture.paste(small, (round(x) - 1, round(y) - 1), small)
    return picture


def film() -> None:
    """More load, undo; a machine dies, undo."""
    with shown("quickstart", "microservices", 10, WINDOW) as tab:
        shots = Film(tab, 50)
        undo = tab.locator("[aria-label=Undo]")
        shots.wait(4)
        shots.drag(tab.locator("#controls input[type=range]").first, 15, 20)
        shots.wait(13)
        shots.click(undo)
        shots.wait(4)
        shots.click(tab.get_by_label("Look inside gateway"))
        shots.click(tab.locator(".tile[title^='On app-4.']").first)
        shots.wait(2)
        shots.click(tab.get_by_role("button", name="Crash its machine").first, 5)
        shots.wait(22)
        shots.click(undo)
        shots.wait(12)
        shots.save(PICTURES / "page.webp")


def canvas() -> None:
    """Two designs on the canvas, while an instance is down."""
    with played("quickstart") as address, opened(f"{address}#new", SCREEN, motion=False) as (tab, _):
        drawing = Canvas(tab)
        drawing.draw_shop()
        tab.wait_for_selector(".fix:has-text('untried')")
        take(tab, 5, 26, "page")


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
