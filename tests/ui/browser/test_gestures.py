"""A gesture does what it says, or is refused in plain words."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Locator, Page

from sim.scenario import load_text
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import Server, chromium, opened, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]

DRAWING = Path(__file__).with_name("three-zones.yaml").read_text("utf-8")
LINK = "link a ↔ c"


def with_fault(entry: str, text: str = DRAWING) -> str:
    return text.replace("failures:\n", f"failures:\n  extra: {{at: 2s, {entry}}}\n")


class Drawing(Canvas):
    def open(self, text: str = DRAWING, view: str = "machines") -> dict[str, Any]:
        self.tab.evaluate("([text, view]) => (page.show(view), draft.startNew(text))", [text, view])
        return self.design()

    def design(self) -> dict[str, Any]:
        """Return the scenario, once it has been simulated."""
        text = self.text()
        wait_until(self.tab, "draft.isRunning && page.isAnswered && page.last")
        return dict(yaml.safe_load(text))

    def box(self, name: str) -> Locator:
        return self.tab.locator(f"[data-part='{name}'] > .title")

    def delete(self, name: str) -> dict[str, Any]:
        self.click(self.box(name))
        self.click(f"Delete the {name.split()[0]}")
        return self.design()

    def message(self) -> str:
        return self.tab.locator(".banners .error").inner_text()

    def new_fault(self) -> dict[str, Any]:
        wait_until(self.tab, "Object.keys(draft.design().failures).length === 2")
        *_, entry = self.design()["failures"].values()
        return {key: value for key, value in entry.items() if key not in ("at", "for")}

    def zones_of(self, service: str) -> dict[str, str]:
        """Return the zone of each machine that has an instance of a service."""
        [model] = load_text(self.text(), "drawn.yaml").models.values()
        hosts = {one.node for own in model.services if own.name == service for one in own.instances}
        return {node.name: node.zone for node in model.nodes if node.name in hosts}


@pytest.fixture(scope="module")
def tab(browser: Browser, server: Server) -> Iterator[Page]:
    server.show(DRAWING)
    with opened(server.address, (1366, 768), motion=False, browser=browser) as (tab, _):
        Drawing(tab).design()
        tab.set_default_timeout(15_000)
        yield tab


@pytest.fixture
def drawing(tab: Page) -> Drawing:
    return Drawing(tab)


def test_a_card_that_stays_in_its_frame_keeps_its_machines(drawing: Drawing) -> None:
    before = drawing.open(view="services")
    drawing.item("services.web").drag_to(
        drawing.item("services.web"), source_position={"x": 60, "y": 15}, target_position={"x": 60, "y": 40}, steps=4
    )
    after = drawing.design()
    assert after.pop("x-canvas") != before.pop("x-canvas") and after == before


def test_a_card_that_changes_frames_keeps_its_other_zones(drawing: Drawing) -> None:
    drawing.open(view="services")
    name = drawing.item("services.web").locator("b").first
    name.drag_to(drawing.item("zones.c"), target_position={"x": 100, "y": 50}, steps=30)
    assert drawing.zones_of("web") == {"middle-1": "b", "web_hosts-1": "c"}


def test_a_deleted_zone_takes_its_machines_links_and_faults(drawing: Drawing) -> None:
    drawing.open()
    design = drawing.delete("zone b")
    assert list(design["nodes"]) == ["left", "right"] and "failures" not in design
    assert [link["zones"] for link in design["network"]["between"]] == [["a", "c"]]
    assert design["services"]["web"]["instances"] == 1 and "zones.b" not in design["x-canvas"]


@pytest.mark.parametrize("name, place", [("zone c", "in zone c"), ("machine right-1", "on this machine")])
def test_the_only_place_of_a_service_is_not_deleted(drawing: Drawing, name: str, place: str) -> None:
    before = drawing.open()
    assert drawing.delete(name) == before
    assert drawing.message() == f"api is only {place}. Move or delete it first."


def test_a_deleted_machine_takes_its_faults_and_those_of_its_empty_zone(drawing: Drawing) -> None:
    drawing.open(with_fault("crash: [middle-1, right-1]"))
    design = drawing.delete("machine middle-1")
    assert design["failures"] == {"extra": {"at": "2s", "crash": ["right-1"]}}
    assert len(design["network"]["between"]) == 1 and drawing.zones_of("web") == {"left-1": "a"}


def test_one_machine_of_a_group_is_deleted_and_the_others_keep_their_faults(drawing: Drawing) -> None:
    text = DRAWING.replace("right: {count: 1", "right: {count: 3").replace("instances: 1", "instances: 3")
    drawing.open(with_fault("crash: [right-1, right-3]", text))
    design = drawing.delete("machine right-1")
    assert design["failures"]["extra"]["crash"] == ["right-2"] and design["services"]["api"]["instances"] == 2


def test_a_fault_or_link_that_is_in_the_way_is_named(drawing: Drawing) -> None:
    before = drawing.open(with_fault("crash: web-2"))
    assert drawing.delete("machine middle-1") == before
    assert drawing.message().startswith("The fault “extra” strikes web-2")
    drawing.click(drawing.box("instance api-1"))
    drawing.click("Zone c")
    assert drawing.design()["nodes"] == before["nodes"]  # the idle machine keeps its zone alive
    drawing.open(DRAWING.replace("nodes: right", "zone: c").replace("  right: {count: 1, cores: 2, zones: [c]}\n", ""))
    drawing.click(drawing.box("instance api-1"))
    drawing.click("Zone c")
    assert drawing.message() == "A link needs zone c, which would have no machine left. Delete that link first."


@pytest.mark.parametrize(
    "name, button, entry",
    [
        ("machine right-1", "Crash", {"crash": "right-1"}),
        ("instance web-2", "Crash", {"crash": "web-2"}),
        ("machine right-1", "Zone outage", {"outage": {"zone": "c"}}),
        ("instance web-2", "Zone outage", {"outage": {"zone": "b"}}),
        (LINK, "Partition", {"partition": [{"zone": "a"}, {"zone": "c"}]}),
    ],
)
def test_a_fault_button_strikes_the_selection(drawing: Drawing, name: str, button: str, entry: Any) -> None:
    drawing.open()
    drawing.click(drawing.box(name))
    drawing.click(button)
    assert drawing.new_fault() == entry


@pytest.mark.parametrize(
    "name, button, entry",
    [
        (LINK, "Packet loss", {"loss": "5%", "between": [{"zone": "a"}, {"zone": "c"}]}),
        ("machine right-1", "Packet loss", {"loss": "5%", "to": {"node": "right-1"}}),
        (
            "machine right-1",
            "Partition",
            {"partition": [{"node": "right-1"}, [{"node": ["left-1", "middle-1"]}, {"source": ["users"]}]]},
        ),
    ],
)
def test_a_network_fault_strikes_what_it_is_dropped_on(drawing: Drawing, name: str, button: str, entry: Any) -> None:
    drawing.open()
    drawing.drag(drawing.button(button), f"[data-part='{name}'] > .frame", 30, 8)
    assert drawing.new_fault() == entry


def test_more_machines_give_a_service_more_instances(drawing: Drawing) -> None:
    drawing.open()
    drawing.click(drawing.box("machine right-1"))
    drawing.enter("count", "3")
    assert list(drawing.zones_of("api")) == ["right-1", "right-2", "right-3"]
    drawing.open()
    drawing.click(drawing.box("instance api-1"))
    drawing.click("Zone a")
    assert drawing.zones_of("api") == {"right-1": "c", "api_hosts-1": "a"}


def test_a_placement_that_cannot_be_made_is_explained(drawing: Drawing) -> None:
    text = DRAWING.replace("right", "api_hosts").replace("network:\n", "network:\n  regions: {east: [a, b, c]}\n")
    drawing.open(text + "  zones.d: [1180, 80, 240, 300]\n")
    drawing.click(drawing.box("machine api_hosts-1"))
    drawing.click("Run api here")
    assert drawing.message().startswith("These are the only machines of api")
    drawing.click(drawing.box("instance api-1"))
    drawing.click("Zone d")
    assert drawing.message() == "Zone d is in no region. Add it to one under Network first."


def test_the_delete_key_deletes_a_link_and_a_machine_but_not_a_whole_service(drawing: Drawing) -> None:
    before = drawing.open()
    for name in ("instance web-2", LINK, "machine middle-1"):
        drawing.click(drawing.box(name))
        drawing.tab.keyboard.press("Delete")
        design = drawing.design()
    assert "network" not in design and list(design["nodes"]) == ["left", "right"]
    assert design["services"].keys() == before["services"].keys()


def test_a_machine_is_named_after_its_zone_and_can_be_renamed(drawing: Drawing) -> None:
    drawing.open()
    drawing.drag(drawing.button("Add machine"), "[data-part='zone c'] > .frame", 60, 8)
    drawing.click("Run api here")
    assert drawing.design()["services"]["api"]["nodes"] == ["right", "machine_c"]
    drawing.enter("Name", "large")
    assert list(drawing.zones_of("api")) == ["right-1", "large-1"]


def test_the_view_of_services_shows_links_and_a_zone_that_is_down(drawing: Drawing) -> None:
    drawing.open(view="services")
    assert "link to a, 50Mbps" in drawing.item("zones.c").inner_text()
    for time_s, text in (5, "Zone b is down"), (8, "Zone b"):
        drawing.tab.evaluate(f"page.seek({time_s})")
        drawing.item("zones.b").get_by_text(text, exact=True).wait_for()
