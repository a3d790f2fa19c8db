"""The view of machines and links: in reports, for the whole gallery, and on the canvas."""

import asyncio
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

import sim
from sim.scenario import Scenario
from sim.scenario.gallery import gallery_scenarios
from sim.ui.site.lesson import View
from sim.ui.site.recording import record
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.picture import SCREEN, TWO_FRAMES, UNREADABLE, illegible
from tests.ui.browser.tab import Server, check_access, chromium, opened, wait_for_runs, wait_until, write_report

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]

HIDDEN_TROUBLE = Path(__file__).with_name("hidden_trouble.js").read_text("utf-8")
WITH_MACHINES = [
    name
    for name, path in gallery_scenarios().items()
    if any(key in path.read_text("utf-8") for key in ("nodes:", "bandwidth:"))
]
SHOP = """
run: {duration: 20s, warmup: 2s, replications: 1}
services: {web: {instances: 2, cpu: 1ms, response: 50kB}}
traffic: {users: {to: web, arrivals: constant(100/s), timeout: 1s}}
failures: {dies: {at: 10s, crash: web-2}}
"""


def part(tab: Page, name: str):
    return tab.locator(f"[data-part='{name}']")


def part_text(tab: Page, name: str) -> str:
    return " ".join(part(tab, name).locator("text").all_text_contents())


def test_the_report_of_a_backup_opens_with_its_full_link(browser: Browser, tmp_path: Path) -> None:
    write_report("backup", "--replications", "1", "--out", str(file := tmp_path / "backup.html"))
    with opened(f"{file.as_uri()}#at=12", SCREEN, motion=False, browser=browser, show=None) as (tab, _):
        wait_until(tab, "page.clock.time_s === 12")
        link = "link office ↔ remote"
        assert part_text(tab, link) == "link, 1 ms saturated → 100Mbps 100 % ← 100Mbps 0 %"
        assert "archive" in tab.get_by_role("application").first.inner_text()
        part(tab, link).click()
        tab.locator("#part table").first.wait_for()
        assert tab.locator("#part tbody tr").first.inner_text().split() == ["backup", "≈", "99", "%"]
        assert tab.locator("#part .title").first.text_content() == "Utilization, office → remote"
        check_access(tab, "#canvas")
        tab.get_by_role("button", name="Services and calls").click()
        assert tab.locator(".card").count() == 4 and not part(tab, link).count()


@pytest.mark.parametrize("name", WITH_MACHINES)
def test_the_opening_picture_shows_each_fault_and_saturated_resource(
    browser: Browser, server: Server, bundled: dict[Path, Scenario], name: str
) -> None:
    """It draws the baseline, and the first other variant with faults of its own."""
    scenario = bundled[gallery_scenarios()[name]]
    faults = {variant: {fault.name for fault in model.faults} for variant, model in scenario.models.items()}
    others = [variant for variant in faults if faults[variant] - faults[scenario.baseline]]
    views = [View(variant, 0.0, 0.0, 1.0, [], False) for variant in [scenario.baseline, *others[:1]]]
    with ThreadPoolExecutor(1) as thread:  # Playwright's event loop runs in this one
        runs = json.dumps(thread.submit(asyncio.run, record(scenario, views)).result())
    with opened(server.address, SCREEN, motion=False, browser=browser) as (tab, _):
        found = tab.evaluate(f"(runs) => ({HIDDEN_TROUBLE})(runs, {UNREADABLE}, () => {TWO_FRAMES})", runs)
    assert found["problems"] == [] and found["labels"] > 3 * len(views)


def test_two_regions_are_legible_on_a_laptop(browser: Browser, server: Server) -> None:
    server.show(gallery_scenarios()["three-nines"].read_text("utf-8"))
    address = f"{server.address}#variant=two_regions"
    with opened(address, (1366, 768), motion=False, browser=browser, show="machines") as (tab, _):
        part(tab, "region west").wait_for()
        assert illegible(tab) == []


def test_notes_are_whole_on_a_narrow_board(browser: Browser, server: Server) -> None:
    server.show(SHOP)
    with opened(f"{server.address}#at=15", (900, 768), motion=False, browser=browser, show="machines") as (tab, _):
        tab.wait_for_selector(".picture-notes .stale")
        assert illegible(tab) == []


def test_a_slide_shows_the_whole_name_of_each_variant(browser: Browser) -> None:
    names = "round_robin", "least_outstanding", "least_outstanding_with_a_long_name"
    variants = {name: {"traffic.users.balance": name.removesuffix("_with_a_long_name")} for name in names}
    results = sim.run(sim.load_text(SHOP + yaml.safe_dump({"variants": variants}), "shop"), workers=1)
    with opened("about:blank", (820, 768), browser=browser) as (tab, _):
        tab.set_content(results._repr_html_())
        labels = tab.locator(".verdicts .label")
        assert labels.evaluate_all("(all) => all.map((one) => one.scrollWidth <= one.clientWidth)") == [True] * 3


def test_a_card_shows_its_policy_its_shares_and_a_stale_list(browser: Browser, server: Server) -> None:
    server.show(SHOP)
    with opened(f"{server.address}#at=5", SCREEN, motion=False, browser=browser, show=None) as (tab, _):
        wait_for_runs(tab, 1)
        wait_until(tab, "page.clock.time_s === 5")
        assert tab.locator(".balancing").inner_text().split() == ["50", "50", "round", "robin"]
        assert not tab.locator(".badges .stale").count()
        tab.evaluate("page.seek(15)")
        assert tab.locator("[data-id='traffic.users'] .stale").get_attribute("title") == (
            "the clients of users still list web-2, which cannot answer"
        )


def test_a_student_adds_machines_and_fills_a_thin_link(browser: Browser, server: Server) -> None:
    server.show(SHOP.partition("failures")[0])
    with opened(server.address, SCREEN, motion=False, browser=browser, show="machines") as (tab, _):
        canvas = Canvas(tab)
        wait_for_runs(tab, 1)
        for zone in "ab":
            canvas.click("Add zone")
            canvas.drag(canvas.button("Add machine"), f"[data-part='zone {zone}'] .frame", 60, 60)
            part(tab, f"machine machine_{zone}-1").wait_for()
        canvas.click("Run web here")
        canvas.click(part(tab, "clients of users"))
        canvas.click("Zone a")
        wait_for_runs(tab, 1)
        canvas.drag(tab.locator(".link-handle[data-zone='a'] circle"), "[data-part='zone b'] .frame", 30, 8)
        canvas.enter("bandwidth", "30Mbps")
        written = yaml.safe_load(canvas.text())
        assert written["network"] == {"between": [{"zones": ["a", "b"], "latency": "1ms", "bandwidth": "30Mbps"}]}
        assert written["services"]["web"]["nodes"] == "machine_b"
        wait_until(tab, "page.isAnswered && page.last.machines.notes.length")
        tab.evaluate("page.seek(10)")
        assert "saturated" in part_text(tab, "link a ↔ b")
        canvas.click("Show its charts and who uses it")
        tab.locator("#part table").first.wait_for()
        assert "link b → a" in tab.locator("#part").inner_text()
        canvas.click("Settings")
        canvas.click("Delete the link")
        assert "network" not in yaml.safe_load(canvas.text())


@contextmanager
def three_zones(browser: Browser, server: Server) -> Iterator[Canvas]:
    """Start a new drawing, and add the zones a, b and c with one machine each."""
    server.show(SHOP)
    with opened(server.address, SCREEN, motion=False, browser=browser, show="machines") as (tab, _):
        canvas = Canvas(tab)
        wait_for_runs(tab, 1)
        canvas.text()  # waits for the editor
        tab.evaluate("draft.startNew()")
        for _ in "abc":
            canvas.click("Add zone")
        for zone in "abc":
            canvas.drag(canvas.button("Add machine"), f"[data-part='zone {zone}'] .frame", 60, 60)
        yield canvas


def drop_on(canvas: Canvas, item: str, name: str) -> None:
    canvas.drag(canvas.button(f"Add {item}"), f"[data-part='{name}'] .frame", 30, 8)


def wait_for_placement(tab: Page, instance: str, machine: str) -> None:
    """Wait until the picture draws an instance within a machine."""
    inner, outer = (
        f"""document.querySelector("[data-part='{name}']")?.getBoundingClientRect()"""
        for name in (f"instance {instance}", f"machine {machine}")
    )
    is_within = "(a, b) => a && b && a.x >= b.x && a.right <= b.right && a.y >= b.y && a.bottom <= b.bottom"
    wait_until(tab, f"({is_within})({inner}, {outer})")


def test_machines_are_drawn_before_anything_is_simulated(browser: Browser, server: Server) -> None:
    with three_zones(browser, server) as canvas:
        tab = canvas.tab
        assert tab.locator(".part-machine").count() == 3 and not tab.locator(".welcome").count()
        assert [part_text(tab, f"zone {zone}").strip() for zone in "abc"] == ["zone a", "zone b", "zone c"]
        drop_on(canvas, "service", "machine machine_b-1")
        wait_for_placement(tab, "web-1", "machine_b-1")
        assert tab.locator(".part-machine").count() == 3 and not tab.locator(".part-clients").count()


@pytest.mark.parametrize("item, instance", [("database", "db-2"), ("cache", "cache-1"), ("queue", "queue-1")])
def test_a_store_moves_to_the_chosen_machine(browser: Browser, server: Server, item: str, instance: str) -> None:
    server.show(SHOP + "nodes: {left: {count: 1, zones: [a]}, right: {count: 1, zones: [b]}}")
    with opened(server.address, SCREEN, motion=False, browser=browser, show="machines") as (tab, _):
        canvas = Canvas(tab)
        wait_for_runs(tab, 1)
        drop_on(canvas, item, "zone b")
        for machine in ("left-1", "right-1"):
            wait_for_runs(tab, 1)
            part(tab, f"machine {machine}").locator(".title").click()
            canvas.click(f"Run {instance.partition('-')[0]} here")
            wait_for_placement(tab, instance, machine)
        assert list(yaml.safe_load(canvas.text())["nodes"]) == ["left", "right"]


def test_parts_dropped_on_machines_lie_in_their_zones_in_both_views(browser: Browser, server: Server) -> None:
    zones = {"services.web": "a", "services.api": "b", "services.api2": "c", "services.api3": "c", "stores.db": "c"}
    with three_zones(browser, server) as canvas:
        tab, machines = canvas.tab, {"a": "machine_a-1", "b": "machine_b-1", "c": "machine_c-1"}
        canvas.click("Add users")
        for key, zone in zones.items():
            drop_on(canvas, "database" if key == "stores.db" else "service", f"machine {machines[zone]}")
            wait_for_placement(tab, f"{key.partition('.')[2]}-1", machines[zone])
        hint, choice = tab.locator(".banners p"), tab.locator(".view-choice").bounding_box()
        assert "Connect to" in hint.inner_text() and (box := hint.bounding_box()) and choice
        assert box["x"] >= choice["x"] + choice["width"]
        canvas.click("Services and calls")
        canvas.item("stores.db").wait_for()
        for key, zone in zones.items():
            card, frame = canvas.item(key).bounding_box(), canvas.item(f"zones.{zone}").bounding_box()
            assert card and frame
            for start, size in (("x", "width"), ("y", "height")):
                assert frame[start] <= card[start] <= frame[start] + frame[size] - card[size], key
