"""The system diagram stays legible for any number of machines and services, and marks the culprit."""

import json
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

from sim.scenario import Scenario, load_text
from sim.ui.page.content.structure import build_structure
from sim.ui.page.editing.canvas import drawing_of
from tests.ui.browser.picture import (
    NAME_PX,
    PHONE,
    PROJECTOR,
    TWO_FRAMES,
    UNREADABLE,
    is_within,
    resize,
    seek,
    settle,
    tile,
    tile_text,
    unreadable,
)
from tests.ui.browser.tab import Server, check_access, chromium, opened, try_changes, wait_for_runs, wait_until
from tests.ui.page.systems import STOREFRONT, tree

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]

SERVICES = ["accounts", "cart", "catalogue", "search", "prices", "recommendations", "orders", "payments", "shipping"]
RETRY_STORM = """
run: {duration: 50s, warmup: 2s, window: 1s, replications: 1}
services:
  shop: {steps: [{call: db}], calls: {db: {timeout: 1s, retry: {attempts: 3}}}}
  db: {concurrency: {threads: {workers: 1}}, cpu: 25ms}
traffic: {users: {to: shop, arrivals: poisson(20/s)}}
failures: {stall: {at: 15s, pause: db-1, for: 3s}}
"""
EACH = f"""async ([systems, opens]) => {{
  const {{ mountPicture }} = await import(new URL("web/picture.js", location.href));
  const root = document.body.appendChild(document.createElement("div"));
  Object.assign(root.style, {{ position: "fixed", inset: "0 0 25%", opacity: 0 }});
  const bad = [];
  for (const [name, structure, content] of JSON.parse(systems)) {{
    const all = (value) => structure.cells.map(() => [value]);
    const cells = {{ busy: all(1), waiting: all(888), present: all(999) }};
    const calls = [888 * page.last.course.window_s];
    const pairs = new Map(structure.calls.map((call) => [`${{call.from}} ${{call.to}}`, call]));
    const flows = [...pairs.values()].map((call) => ({{ ...call, calls, failed: [0], tries: 0 }}));
    const course = {{ ...page.last.course, starts_s: [0] }};
    const ask = {{ ...page.last, cause: null, shaded: [], cells, flows, course, messages: {{ at_s: [] }} }};
    const opening = {{ ...page.info, baseline: content.variants[0][0] }};
    const shown = await mountPicture(root, {{ start: {{ opening }}, structure, ask, draw: {{ content }} }});
    for (const open of opens ? [[], structure.columns.slice(0, 4).map(({{ name }}) => name)] : [[]]) {{
      shown.page.inside.show(open);
      let waits = 0;
      do await {TWO_FRAMES};
      while (!root.querySelector(".react-flow__edge") && waits++ < 20);
      const frames = (selector) => [...root.querySelectorAll(selector)].map((card) => card.getBoundingClientRect());
      const [users, others] = [".card.kind-users", ".card:not(.kind-users)"].map(frames);
      const lead = (end, start) => users.every((one) => others.every((other) => one[end] < other[start]));
      const found = ({UNREADABLE})(root, {NAME_PX});
      if (!root.querySelector(".react-flow__edge text")) found.push("no arrow has a label");
      if (!lead("right", "left") && !lead("bottom", "top")) found.push("the users are not first");
      bad.push(...found.map((text) => `${{name}} (${{open}}): ${{text}}`));
    }}
    shown.unmount();
  }}
  root.remove();
  return bad;
}}"""


@pytest.fixture(scope="module")
def file(server: Server) -> Path:
    server.show(STOREFRONT)
    return server.file


@pytest.fixture(scope="module")
def browser_tab(browser: Browser, server: Server, file: Path) -> Iterator[tuple[Page, list[str]]]:
    with opened(f"{server.address}#answer", PROJECTOR, motion=False, browser=browser) as found:
        yield found


@pytest.fixture
def tab(browser_tab: tuple[Page, list[str]]) -> Iterator[Page]:
    tab, wrong = browser_tab
    resize(tab, PROJECTOR)
    yield tab
    assert wrong == []


def show(tab: Page, file: Path, text: str, first: str) -> None:
    """The page of a file, at its fifth second. `first` is its first service."""
    if file.read_text("utf-8") != text:
        file.write_text(text, "utf-8")
    wait_until(tab, f"window.page?.structure?.columns[0].name === '{first}'")
    wait_for_runs(tab, 1)
    tab.wait_for_selector(f"[data-id='services.{first}']")
    seek(tab, 5)


def texts(tab: Page, selector: str) -> list[str]:
    return tab.locator(f"#selected {selector}").all_text_contents()


def test_the_storefront_shows_its_culprit_on_a_projector_and_on_a_phone(tab: Page, file: Path) -> None:
    show(tab, file, STOREFRONT, "gateway")
    try_changes(tab)
    tab.locator(".culprit", has_text="cause").wait_for()
    lefts = {heading.text_content(): heading.bounding_box()["x"] for heading in tab.locator(".card > b").all()}
    assert lefts["shoppers"] < lefts["gateway"] < lefts["web"] < lefts["payment"] < lefts["orders_db"]
    for size in (PROJECTOR, PHONE):
        resize(tab, size)
        assert texts(tab, ".culprit > :is(b, small), .cause") == ["recommend", "1 instance", "cause"]
        assert sorted(texts(tab, ".chain text")) == ["80/s"] * 3 + ["×2"]
        assert unreadable(tab) == []
        assert is_within(tab, ".card")


def test_failures_and_attempts_are_those_of_the_time_shown(tab: Page, file: Path) -> None:
    """In the retry storm, all requests that end have failed, however many begin in that second."""
    show(tab, file, RETRY_STORM, "shop")
    assert texts(tab, ".alert, .policy") == ["retries"]
    for time_s in (30, 35, 40, 45):
        seek(tab, time_s)
        assert texts(tab, ".alert, .policy") == ["×3", "100 % fail"]


def test_the_keyboard_opens_parts_and_injects_faults(tab: Page, file: Path) -> None:
    show(tab, file, STOREFRONT, "gateway")
    for part in ("recommend", "product"):
        tab.get_by_label(f"Look inside {part}").press("Enter")
    settle(tab)
    assert tile_text(tab, "recommend-1").endswith(("99 queued", "100 queued"))
    tile(tab, "product-2").press("Enter")
    check_access(tab, "#selected, .fault-menu")
    tab.keyboard.press("Enter")  # the first fault, a crash
    tab.wait_for_selector(".tile.down")
    assert texts(tab, ".tile.down text") == ["product-2", "down"]
    for part in ("recommend", "product"):
        tab.get_by_label(f"Close {part}").press("Enter")
    assert tab.get_attribute("[data-id='services.product'] .instances", "aria-label") == "1/2 up"
    tab.get_by_label("web → cart").press("Enter")
    tab.get_by_role("button", name="Slowdown").press("Enter")
    wait_until(tab, "page.last.shaded.length === 2")
    assert tab.evaluate("page.last.out") == [["product-2", 5, 10, "down"]]
    assert tab.locator(".network-fault.impaired").count() == 1
    for button in ("Reset", "Revert all edits", "Close the side panel"):
        tab.get_by_role("button", name=button, exact=True).click()


def test_two_hundred_services_collapse_around_the_path_to_the_culprit(tab: Page, file: Path) -> None:
    show(tab, file, tree(200, slow=150, duration_s=6), "service-0")
    wait_until(tab, "page.last.cause.chain.at(-1) === 'service-150'")
    try_changes(tab)
    for size in (PHONE, PROJECTOR):
        resize(tab, size)
        assert texts(tab, ".culprit > b") == ["service-150"]
        assert tab.locator(".arrow.chain").count() == 6
        assert unreadable(tab) == []
        assert is_within(tab, ".culprit" if size == PHONE else ".card")
    at_first = texts(tab, ".card > b")
    assert len(at_first) - 1 + sum(int(more.split()[0]) for more in texts(tab, ".group > small")) == 200
    tab.get_by_label("Expand the group of service-2", exact=True).click()
    tab.get_by_label("Expand the group of service-7", exact=True).press("Enter")
    settle(tab)
    assert set(texts(tab, ".card > b")) - set(at_first) == {f"service-{number}" for number in (7, 8, 9, 22, 23, 24)}
    assert is_within(tab, "[data-id='services.service-24']")
    check_access(tab, "#selected")
    tab.keyboard.press("Enter")  # the focus stays on the button, which folds it again
    tab.get_by_label("Collapse the group of service-2", exact=True).click()
    assert texts(tab, ".card > b") == at_first


def generated_systems() -> Iterator[Scenario]:
    """Ten services, with machines of their own or all on the same ones; and large graphs of four shapes."""
    for nodes in ("", "nodes: app, "):
        calls = ", ".join(f"{{call: {name}}}" for name in SERVICES)
        others = "".join(f"  {name}: {{{nodes}instances: 3, cpu: 1ms}}\n" for name in SERVICES)
        gateway = f"  gateway: {{{nodes}instances: 3, steps: [{calls}]}}\n"
        machines = "nodes: {app: {count: 3}}\n" if nodes else ""
        traffic = "traffic: {users: {to: gateway, arrivals: poisson(9/s)}}\n"
        text = f"scenario: wide\n{machines}services:\n{gateway}{others}{traffic}"
        yield load_text(text, "wide.yaml")
    for text in (tree(24), tree(60, calls=59), tree(20, calls=1), tree(14, 8, shared=5)):
        yield load_text(text, "large.yaml")


@pytest.mark.parametrize("which", ["first", "others"])
def test_no_text_covers_another_or_leaves_its_card(tab: Page, bundled: dict[Path, Scenario], which: str) -> None:
    """Each variant is mounted on its own, from stored data: the first of each graph, or all the others."""
    wait_for_runs(tab, 1)
    by_graph = defaultdict(list)
    for scenario in (*bundled.values(), *generated_systems()):
        for variant, design in drawing_of(scenario)["variants"]:
            drawn = build_structure(scenario.resolve(variant)).to_dict() | {"knobs": []}
            looks = json.dumps([drawn["columns"], drawn["calls"], sorted({row["zone"] for row in drawn["rows"]})])
            content = {"common": {}, "variants": [[variant, design]]}
            by_graph[looks].append((f"{scenario.name} {variant}", drawn, content))
    systems = [system for alike in by_graph.values() for system in (alike[:1] if which == "first" else alike[1:])]
    assert len(systems) > 50
    found = []
    for size in (PROJECTOR, PHONE):
        resize(tab, size)
        found += [f"{size} {text}" for text in tab.evaluate(EACH, [json.dumps(systems), size == PROJECTOR])]
    assert not found, "\n".join(found)
