"""Gestures on the canvas, made with the mouse and the keyboard."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from tests.ui.browser.tab import wait_until

if TYPE_CHECKING:
    from playwright.sync_api import Locator, Page


@dataclass
class Canvas:
    """Counts each drag, click and entered value as one gesture."""

    tab: Page
    gestures: int = 0

    def item(self, key: str) -> Locator:
        return self.tab.locator(f"#selected [data-id='{key}']")

    def button(self, name: str) -> Locator:
        return self.tab.locator(f"button:text-is('{name}'), button[aria-label='{name}']").locator("visible=true").last

    def text(self) -> str:
        """Return the scenario's text, once all gestures are in it."""
        wait_until(self.tab, "window.draft")
        return str(self.tab.evaluate("draft.settled()"))

    def drop(self, kind: str, x: int, y: int) -> None:
        self.drag(self.button(f"Add {kind}"), "#selected", x, y)

    def drag(self, source: Locator, target: str, x: float, y: float) -> None:
        source.drag_to(self.tab.locator(target), target_position={"x": x, "y": y}, force=True, steps=3)
        self._count()

    def connect(self, caller: str, callee: str) -> None:
        self.drag(self.item(caller).locator(".source"), f"#selected [data-id='{callee}']", 50, 20)

    def click(self, target: str | Locator) -> None:
        (self.button(target) if isinstance(target, str) else target).click()
        self._count()

    def enter(self, label: str, value: str) -> None:
        field = self.tab.locator(
            f".inspector :is(input, select, .setting > button):is([aria-label='{label}'], [name='{label}'])"
        ).first
        if field.evaluate("(field) => field.matches('select')"):
            field.select_option(value)
        elif field.evaluate("(field) => field.matches('button')"):
            field.click()
            self.tab.locator(f".setting fieldset button[value='{value.replace(' ', '_')}']").click()
        else:
            field.fill(value)
            field.press("Enter")
        self._count()

    def _count(self) -> None:
        self.gestures += 1
        self.tab.evaluate("draft.settled()")

    def draw_shop(self) -> None:
        """Draw users, two web instances, a cache and a database, crash an instance, and add a variant with retries."""
        for kind, x, y in (("users", 130, 200), ("service", 380, 200), ("cache", 640, 140), ("database", 640, 260)):
            self.drop(kind, x, y)
        self.connect("services.web", "stores.cache")
        self.connect("services.web", "stores.db")
        self.click(self.item("services.web"))
        self.enter("instances", "2")
        self.drag(self.button("Crash"), ".track", 300, 20)
        self.click("Duplicate as a variant")
        self.click(self.item("traffic.users"))
        self.enter("retry", "{attempts: 3}")  # a choice of the menu
