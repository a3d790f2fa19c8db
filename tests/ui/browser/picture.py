"""Reading the picture in a browser tab."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tests.ui.browser.tab import wait_until

if TYPE_CHECKING:
    from playwright.sync_api import Locator, Page

SCREEN, PROJECTOR, PHONE = (1440, 900), (1280, 720), (390, 844)
NAME_PX = 12.9
UNREADABLE = Path(__file__).with_name("unreadable.js").read_text("utf-8")
TWO_FRAMES = "new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))"


def settle(tab: Page) -> None:
    """Wait until the messages of the clock's time are drawn."""
    wait_until(tab, "!page.inside.isLoading && document.querySelector('.opener')")
    tab.evaluate(f"{TWO_FRAMES}.then(() => {TWO_FRAMES})")


def seek(tab: Page, time_s: float) -> None:
    tab.evaluate("(time_s) => page.seek(time_s)", time_s)
    settle(tab)


def resize(tab: Page, size: tuple[int, int]) -> None:
    tab.set_viewport_size({"width": size[0], "height": size[1]})
    settle(tab)


def as_painted(tab: Page, expression: str) -> Any:
    """Evaluate an expression just before the next paint, after the page's own resize observers have run.

    Results can resize the drawing at any time. Between two frames, it then has its new size but its old viewport.
    """
    return tab.evaluate(f"""new Promise((resolve) => {{
      new ResizeObserver((_, observer) => resolve(observer.disconnect())).observe(document.documentElement);
    }}).then(() => {expression})""")


def unreadable(tab: Page) -> list[str]:
    return list(as_painted(tab, f"({UNREADABLE})(document.body, {NAME_PX})"))


def tile(tab: Page, place: str) -> Locator:
    return tab.locator(f".tile[data-place='{place}']")


def tile_text(tab: Page, place: str) -> str:
    return " ".join(tile(tab, place).locator("text").all_text_contents())


def is_within(tab: Page, selector: str, frame: str = "#selected") -> bool:
    """Return whether there are such elements, and all lie within the frame."""
    check = """(selector, frame) => {
      const parts = [...document.querySelectorAll(selector)];
      const { left, right, top, bottom } = document.querySelector(frame).getBoundingClientRect();
      return parts.length > 0 && parts.map((part) => part.getBoundingClientRect()).every((at) =>
        at.left >= left - 1 && at.right <= right + 1 && at.top >= top - 1 && at.bottom <= bottom + 1);
    }"""
    return bool(as_painted(tab, f"({check})(...{json.dumps([selector, frame])})"))


def illegible(tab: Page) -> list[str]:
    """Return what is too small, cut off or covered on the boards, once they have been fitted."""
    for _ in range(3):
        tab.evaluate(TWO_FRAMES)
    found: list[str] = tab.evaluate(Path(__file__).with_name("illegible.js").read_text("utf-8"))
    return found
