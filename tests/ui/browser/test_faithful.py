"""The picture agrees with the simulation: its arrows, its meters, and the messages that a partition blocks."""

import re
from collections.abc import Callable, Iterator

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

from tests.ui.browser.canvas import Canvas
from tests.ui.browser.picture import SCREEN, seek, settle, unreadable
from tests.ui.browser.tab import Server, chromium, opened, wait_for_runs

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
Visit = Callable[..., Page]
RUN = "run: {duration: 12s, warmup: 0s, window: 1s, replications: 1}"
PARTITION = """
question: What gets through?
network: {same_zone: {latency: 50ms}}
services: {web: {steps: [{call: api}]}, api: {cpu: 1ms}, idle: {cpu: 1ms}}
traffic: {users: {to: web, from: {zone: default}, arrivals: constant(1/s), timeout: 9s}}
failures: {cut: {at: 3.5s, partition: [{node: web-host-1}, {node: api-host-1}], for: 2s}}
x-canvas: {view: {open: [web, api], at: 1}}
"""
SHARDS = """
stores: {db: {postgres: {shards: 2, replicas: 0}}, ledger: {postgres: {shards: 2, replicas: 0}}}
services: {api: {steps: [{call: db-s1.write}, {transaction: {store: ledger-s2, steps: [{cpu: 1ms}]}}]}}
traffic: {users: {to: api, arrivals: poisson(5/s), key: uniform(20)}}
"""
REGISTRY = """
registry: %s
services: {web: {registry: static, steps: [{call: api}, {call: psp}]}, api: {cpu: 1ms}, psp: {io: 5ms, %s}}
traffic: {users: {to: web, arrivals: poisson(5/s)}}
"""
CACHE = """
stores: {hot: {redis: {}}, db: {postgres: {replicas: 0}}}
services: {api: {steps: [{call: db.read, cache: {shared: {in: hot, ttl: 1h}}}, %s]}}
traffic: {users: {to: api, arrivals: poisson(50/s), key: uniform(5)}}
failures: {dies: {at: 6.5s, crash: hot-1, for: 3s}}
"""
TRAVELLED = """(dots) => dots.map((dot) => {
  const trail = dot.parentElement.querySelector(".trail");
  const { x, y } = trail.getPointAtLength(0);
  return Math.hypot(dot.cx.baseVal.value - x, dot.cy.baseVal.value - y) / trail.getTotalLength();
})"""
ARRIVED = """(rows) => rows.filter((row) =>
  (page.inside.log.events[row.dataset.event].end_s ?? Infinity) <= page.clock.time_s).length"""


@pytest.fixture(scope="module")
def visit(browser: Browser, server: Server) -> Iterator[Visit]:
    with opened(server.address, SCREEN, motion=False, browser=browser) as (tab, _):

        def open_text(text: str) -> Page:
            tab.evaluate("localStorage.clear(); sessionStorage.clear()")
            tab.goto("about:blank")
            server.show(RUN + text)
            tab.goto(server.address)
            wait_for_runs(tab, 1)
            settle(tab)
            return tab

        yield open_text


def test_a_blocked_message_waits_at_its_sender_until_it_is_retransmitted(visit: Visit) -> None:
    seek(tab := visit(PARTITION), 5.4)
    dots = tab.locator(".motion .message circle")
    assert dots.evaluate_all(TRAVELLED) == pytest.approx([0, 0], abs=0.01)
    assert "blocked" in tab.text_content(".message-label.blocked")
    assert tab.locator(".cut .link").count() == 1
    index = dots.first.get_attribute("data-event")
    seek(tab, tab.evaluate(f"page.inside.log.events[{index}].end_s") - 0.025)
    assert tab.locator(f"circle[data-event='{index}']").evaluate_all(TRAVELLED) == pytest.approx([0.5], abs=0.05)


def test_only_messages_that_have_arrived_reach_the_receivers_line(visit: Visit) -> None:
    tab = visit(PARTITION)
    for time_s in (2.02, 5.4, 9.5):
        seek(tab, time_s)
        arrowheads = tab.locator(".space-time .message path:not([class])").count()
        assert arrowheads == tab.locator(".entry", has_text="→").evaluate_all(ARRIVED) > 0


def test_every_simulated_call_to_a_named_shard_has_an_arrow_that_can_be_edited(visit: Visit) -> None:
    canvas = Canvas(tab := visit(SHARDS))
    calls = {re.sub(r"-s\d+", "", f"{flow['from']} → {flow['to']}") for flow in tab.evaluate("page.last.flows")}
    assert set(tab.locator(".react-flow__edge").evaluate_all("(all) => all.map((one) => one.ariaLabel)")) == calls
    tab.get_by_label("api → db").press("Enter")
    canvas.enter("Share of writes", "0")
    assert "db-s1.read" in canvas.text()
    canvas.click("Revert all edits")


@pytest.mark.parametrize("registries", [("etcd", "registry: none"), ("etcd", "registry: dns"), ("kubernetes", "")])
def test_the_registry_is_joined_only_to_the_services_that_it_lists(visit: Visit, registries: tuple[str, str]) -> None:
    tab = visit(REGISTRY % registries)
    links = tab.locator(".discovery").evaluate_all("(all) => all.map(({ dataset }) => dataset.link)")
    assert links == ["services.api>registry", "registry>services.web"]
    assert tab.text_content(".card.kind-registry > small") == "lists 1 service"


def test_a_cache_shows_the_hit_ratio_of_the_selected_time_or_says_that_it_is_a_mean(visit: Visit) -> None:
    tab = visit(CACHE % "{cpu: 1ms}")
    for time_s, text in {5: "hits 100 %", 6.7: "hits 0 %", 8: "hits 0 %"}.items():
        seek(tab, time_s)
        assert tab.text_content(".kind-cache .utilization") == text
    seek(tab := visit(CACHE % "{call: db.read}"), 5)  # these calls hide the misses
    assert tab.text_content(".kind-cache .utilization").startswith("avg hits") and unreadable(tab) == []


def test_before_its_first_run_a_process_points_at_the_parts_that_nothing_else_uses(visit: Visit) -> None:
    tab = visit(SHARDS)
    arrows = "(design) => gestures.graphOf(design, []).connections.map(({ to }) => to.name)"
    design = {"services": {"shop": {"process": "node"}}}
    assert tab.evaluate(arrows, design) == ["shop"]
    assert tab.evaluate(arrows, design | {"stores": {"db": "postgres"}}) == ["db"]
