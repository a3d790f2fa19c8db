"""Looking inside a system: the picture shows the event log, step by step."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

import sim
from sim.engine.inspection.event_log import record_events
from sim.scenario.gallery import gallery_scenarios
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.picture import (
    PHONE,
    PROJECTOR,
    SCREEN,
    is_within,
    resize,
    seek,
    settle,
    tile,
    tile_text,
    unreadable,
)
from tests.ui.browser.tab import Server, check_access, chromium, opened, wait_for_runs, wait_until, write_report

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
Visit = Callable[..., Page]
STORIES = {
    "raft": (
        5.94,
        {"etcd-1": "down", "etcd-2": "candidate term 2", "etcd-3": "follows etcd-1", "source:users": "4 waiting"},
    ),
    "gossip": (
        6.1,
        {"consul-agent-app-3": "suspects consul-agent-app-2", "consul-1": "4 of 4", "source:users": "waits for api-2"},
    ),
    "lease": (
        8.6,
        {"worker-1": "paused holds lock orders token 10 expired lease", "locks-1": "worker-2, token 11 2.0 s left"},
    ),
    "registry": (9.6, {"etcd-1": "lease of api-2 2.0 s left", "source:users": "api-1 api-2 api-3 waits for api-2"}),
    "quorum": (
        7.3,
        {"db-1": "2 of 3 key 0 v8", "db-3": "key 0 v5 out of date", "source:readers": "4 waiting waits for db-3"},
    ),
    "commit": (8.5, {"orders-1": "down", "stock-1": "decision T4 of orders-1", "orders-2": "waits for stock-1"}),
}
"""For each protocol: a time, and what some tiles then say."""
STEPS = """async ([direction, count]) => {
  const shown = [];
  const words = (selector) => [...document.querySelectorAll(selector)].map((one) => one.textContent).join(" ");
  while (count--) {
    await page.inside.step(direction);
    await new Promise((resolve) => setTimeout(resolve));
    const row = `.entry[data-event='${page.inside.cursor}'] title`;
    shown.push([page.clock.time_s, ...[".narration [role=status]", row, ".message-label.current text"].map(words)]);
  }
  return shown;
}"""
IN_FLIGHT = """() => [...document.querySelectorAll(".motion .message circle:not(.lost)")].map((dot) => {
  const trail = dot.parentElement.querySelector(".trail");
  const ends = [0, trail.getTotalLength()].map((length) => {
    const { x, y } = trail.getPointAtLength(length);
    const distance = ({ offsetLeft: left, offsetTop: top, offsetWidth: width, offsetHeight: height }) =>
      Math.max(left - x, x - left - width, top - y, y - top - height);
    return [...document.querySelectorAll(".tile")].sort((a, b) => distance(a) - distance(b))[0].dataset.place;
  });
  return [...ends, page.inside.log.events[dot.dataset.event].text];
})"""
"""The tiles at the ends of each dot's arrow, found by their positions."""


@pytest.fixture(scope="module")
def visit(browser: Browser, server: Server) -> Iterator[Visit]:
    with opened(server.address, PROJECTOR, motion=False, browser=browser) as (tab, _):

        def open_scenario(file: str | Path, fragment: str = "") -> Page:
            tab.evaluate("localStorage.clear(); sessionStorage.clear()")
            tab.goto("about:blank")
            server.show(
                gallery_scenarios()
                .get(str(file), Path(file))
                .read_text("utf-8")
                .replace("replications: 3", "replications: 1")
            )
            tab.goto(server.address + fragment)
            wait_for_runs(tab, 1)
            resize(tab, PROJECTOR)
            return tab

        yield open_scenario


def logged_messages(name: str, hidden: list[str]) -> list:
    scenario = sim.load(name)
    events = record_events(scenario.resolve(scenario.baseline), 0, [(0, 12)], detailed=True)
    return [event for event in events if event.kind == "message" and event.topic not in hidden]


@pytest.mark.parametrize("protocol", STORIES)
def test_a_protocol_shows_its_state_and_exactly_the_logged_messages(visit: Visit, protocol: str) -> None:
    tab, (time_s, expected) = visit(f"watch-{protocol}"), STORIES[protocol]
    assert 3 < tab.evaluate("page.clock.time_s") < 5
    seek(tab, time_s)
    for place, text in expected.items():
        assert text in tile_text(tab, place)
    assert tab.locator(".long-wait").count()
    assert tab.locator(".tile .wrong").count() == (protocol in ("lease", "quorum"))
    links = tab.locator(".discovery").evaluate_all("(all) => all.map(({ dataset }) => dataset.link)")
    assert links == (["services.api>registry", "registry>traffic.users"] if protocol in ("gossip", "registry") else [])
    assert is_within(tab, ".fault-name", ".fault-bar")
    if protocol == "commit":
        failures = tab.locator(".entry.is-failure title").all_text_contents()
        assert failures and all("refused" in text for text in failures)
    for size in (PHONE, SCREEN, PROJECTOR):
        resize(tab, size)
        assert unreadable(tab) == [] and is_within(tab, ".card"), size
    assert tab.locator("#selected").evaluate("(board) => board.offsetHeight") > 0.66 * PROJECTOR[1]

    tab.evaluate("page.inside.show(page.structure.columns.map(({ name }) => name))")
    messages = logged_messages(f"watch-{protocol}", tab.evaluate("[...page.inside.hiddenTopics]"))
    delivered = [message for message in messages if message.end_s and message.end_s > message.time_s]
    for at_s in (message.time_s + 0.0031 for message in delivered[:: len(delivered) // 5]):
        seek(tab, at_s)
        in_flight = [[one.place, one.to, one.text] for one in delivered if one.time_s <= at_s < one.end_s]
        assert sorted(tab.evaluate(IN_FLIGHT)) == sorted(in_flight) != []


def test_steps_visit_every_message_of_an_election_in_both_directions(visit: Visit) -> None:
    tab = visit("watch-raft", "#at=5.9")
    forward = tab.evaluate(STEPS, [1, 25])
    sent = [step for step in forward if "→" in step[1]]
    logged = [message for message in logged_messages("watch-raft", ["listener"]) if message.time_s > 5.9]
    assert len(sent) > 8
    for (time_s, sentence, row, label), message in zip(sent, logged, strict=False):
        assert (time_s, label, row) == (pytest.approx(message.time_s), message.text, sentence)
        assert ("not delivered" in sentence) == (message.end_s is None)
    assert tab.evaluate(STEPS, [-1, 24]) == forward[-2::-1]
    tab.keyboard.press(".")
    assert "vote for me" in tab.inner_text(".narration")
    tab.get_by_role("button", name="Show the result").click()
    tab.get_by_label("Jump to").select_option(label="5.97 s: etcd-2 wins the election")
    assert tab.locator(".tile.leading").get_attribute("data-place") == "etcd-2"
    check_access(tab)


def test_a_stale_read_is_one_jump_away_and_the_drawing_has_most_of_the_window(visit: Visit) -> None:
    tab = visit("watch-quorum", "#variant=one&at=1")
    tab.get_by_role("button", name="Show the result").click()
    tab.get_by_label("Jump to").select_option(label="5.52 s: db-3 · stale read, key 0 = v5")
    assert "stale read" in tab.text_content(".message-label.is-failure")
    share = "({ offsetWidth, offsetHeight }) => (offsetWidth * offsetHeight) / (innerWidth * innerHeight)"
    resize(tab, SCREEN)
    assert tab.locator("#selected").evaluate(share) > 0.5
    resize(tab, PROJECTOR)
    assert is_within(tab, ".palette button", ".palette")
    Canvas(tab).click("Hide the tools")
    assert tab.locator("#selected").evaluate(share) > 0.55 and tab.is_hidden(".palette") and tab.is_visible("#play")


def test_a_cut_at_the_cursor_keeps_the_past_changes_the_future_and_is_downloaded(visit: Visit) -> None:
    tab = visit("watch-raft", "#at=1.1")
    past = "page.inside.log.events.filter(({ time_s }) => time_s < 1.1).map((one) => [one.time_s, one.text])"
    before, canvas = tab.evaluate(past), Canvas(tab)
    tile(tab, "etcd-1").click()
    canvas.click("Cut off")
    wait_for_runs(tab, 1)
    seek(tab, 4)
    assert [one for one in tab.evaluate(past) if "writable" not in one[1]] == before
    assert any("leader term 2" in tile_text(tab, member) for member in ("etcd-2", "etcd-3"))
    assert tab.locator(".cut .link").count() == 2 and is_within(tab, "[data-place='etcd-1']", ".cut .fence")

    tab.evaluate("page.change('', ({ set }) => (set['traffic.users.timeout'] = '700ms'))")
    canvas.click("Close etcd")
    wait_for_runs(tab, 1)
    shown = tab.evaluate("page.last.course")
    with tab.expect_download() as download:
        canvas.click("Download")
    wait_for_runs(tab, 1)
    assert tab.evaluate("[page.last.course, page.state.acts, page.state.set]") == [shown, [], {}]
    tab = visit(Path(download.value.path()))
    assert tab.evaluate("page.last.course") == shown and not tab.locator(".tile").count()


def test_the_address_and_links_set_the_view(visit: Visit) -> None:
    tab = visit("watch-lease", "#variant=fencing&at=3&speed=0.001&open=ledger,nobody")
    view = "[page.state.variant, page.clock.time_s, page.clock.speed, [...page.inside.open]]"
    wait_until(tab, "page.clock.time_s === 3")
    assert tab.evaluate(view) == ["fencing", 3, 0.001, ["ledger"]]
    assert "no part called nobody" in tab.inner_text("#notices")
    tab.evaluate("page.reducedMotion = false; location.hash = 'variant=no_fencing&at=8&until=8.3&speed=1&open=locks'")
    wait_until(tab, "page.clock.time_s > 8 && !page.clock.playing")
    assert tab.evaluate(view) == ["no_fencing", 8.3, 1, ["locks"]]
    tab.get_by_role("button", name="Show the result").click()
    tab.get_by_label("Jump to").select_option(label=tab.text_content("option:has-text('first violation')"))
    Canvas(tab).click("Share")
    tab = visit("watch-lease", "#" + tab.input_value("dialog[open] [aria-label='The link']").partition("#")[2])
    assert tab.evaluate(view) == ["no_fencing", 11.52, 1, ["locks"]]


def test_a_replica_is_drawn_in_its_own_zone_and_faults_have_targets(visit: Visit) -> None:
    canvas = Canvas(tab := visit(Path(__file__).with_name("two-zones.yaml")))
    zone = "[data-id='zones.b']"
    assert not tab.locator(".tile").count()  # a closed part is drawn once
    canvas.drag(canvas.button("Partition"), zone, 100, 50)
    tab.wait_for_selector(".cut .fence")
    canvas.click("Look inside db")
    seek(tab, 5)
    assert "primary" in tile_text(tab, "db-1") and is_within(tab, "[data-place='db-1']", "[data-id='zones.a']")
    assert "standby" in tile_text(tab, "db-2") and is_within(tab, "[data-place='db-2']", ".cut .fence")
    assert is_within(tab, "[data-place='db-2']", zone)
    canvas.drag(canvas.button("Packet loss"), "[data-place='db-2']", 30, 10)
    wait_until(tab, "page.last.shaded.length === 2")
    canvas.drag(canvas.button("Zone outage"), zone, 100, 50)
    wait_until(tab, "page.last.shaded.length === 3")
    assert "to: {node: db_hosts-2}" in canvas.text() and "outage: {zone: b}" in canvas.text()
    canvas.click("Revert all edits")


def test_a_report_shows_a_users_process_offline(browser: Browser, tmp_path: Path) -> None:
    write_report(
        "raft", "--set", "failures=null", "--replications", "1", "--out", str(report := tmp_path / "raft.html")
    )
    with opened(f"{report.as_uri()}#open=kv&at=0.9", PROJECTOR, motion=False, browser=browser) as (tab, _):
        wait_until(tab, "page.inside.shownLog")
        settle(tab)
        assert all("leader kv-" in tile_text(tab, f"kv-{number}") for number in (1, 2, 3))
        assert is_within(tab, "#picture .card") and unreadable(tab) == []
        assert is_within(tab, "#designs .card", "#designs") and not tab.locator("#designs .tile").count()
        assert any(label.startswith("append(") for *_, label in tab.evaluate(STEPS, [1, 20]))
        seek(tab, 9.9)
        assert "Messages are stored from" in tab.inner_text(".narration")


def test_raft_opens_with_its_question_aligns_the_logs_and_exports_single_figures(visit: Visit) -> None:
    tab = visit("watch-raft", "#at=5.94")
    assert "What happens to their writes" in tab.inner_text("#answer") and "%" not in tab.inner_text("#answer")
    assert "wins" not in str(tab.text_content(".jump")) and "role: leader" not in str(tab.text_content(".space-time"))
    seek(tab, 7)
    cells = "(all) => all.map(({ dataset, classList }) => [dataset.index, classList[1], classList[2]])"
    crashed, leader = (tile(tab, name).locator(".log-entry").evaluate_all(cells) for name in ("etcd-1", "etcd-2"))
    assert [cell[0] for cell in crashed] == [cell[0] for cell in leader]
    assert crashed[2] == leader[2] == ["20", "committed", "topic-0"]
    assert (crashed[3][1], leader[3][1:]) == ("missing", ["committed", "topic-1"])
    tab.get_by_role("button", name="Show the result").click()
    assert tab.evaluate("page.last.answer.text") in tab.inner_text("#answer")
    headline = tab.evaluate("page.last.answer.text")
    tab.get_by_role("button", name="Share").click()
    for subject, text in {"Drawing": "etcd-3", "Messages": "heartbeat", "Latency": "p99"}.items():
        tab.get_by_label("What the image shows").select_option(subject)
        with tab.expect_download() as download:
            tab.get_by_role("button", name="Save image as SVG").click()
        image = Path(download.value.path()).read_text("utf-8")
        assert text in image and headline not in image


def test_a_part_that_is_larger_than_the_view_says_what_it_omits(visit: Visit, tmp_path: Path) -> None:
    (file := tmp_path / "shards.yaml").write_text("""
run: {duration: 2s, warmup: 0s, replications: 1}
nodes: {host: {count: 48, zones: [a, b, c]}}
services: {db: {nodes: host, shards: 24, instances: 2, cpu: 1ms}}
traffic: {users: {to: db, arrivals: poisson(9/s), key: uniform(1000)}}
""")
    tab = visit(file, "#open=db&at=1")
    resize(tab, (1280, 560))
    assert "shown" in tab.inner_text(".card.open small.essential") and is_within(tab, ".card.open small.essential")
