"""The server of `dsim play`: access control, responses and error handling."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.engine import Run, simulate
from sim.experiment.long_run.budget import LongRun
from sim.model import Model
from sim.scenario import load_text
from sim.ui.cli import app
from sim.ui.page.content.long_run import estimate_for_page
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.running.worker import simulate_for_page
from sim.ui.page.serving.server import WEB
from sim.ui.page.serving.session import TabQuery
from sim.ui.page.serving.state_cache import StateCache, adapt_model_for_page
from tests.ui.cli.command import CachingRunner
from tests.ui.page.browser import Tab, opened

TINY = """\
scenario: tiny
run: {duration: 5s, replications: 3}
services: {api: {cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
variants: {one: {}, two: {services: {api: {instances: 2}}}}
"""
ONE: dict[str, Any] = {"variant": "one", "set": {}, "acts": []}
MORE = {**ONE, "set": {"run.load": "150%"}}


class Here:
    """Workers of this process. `stuck` runs end only when nobody waits for them any more."""

    compiling = False
    run_search = WorkerPool.run_search

    def __init__(self, stuck: bool = False) -> None:
        self.stuck, self.ended, self.closed = stuck, 0, False

    async def start(self, count: int = 2) -> None: ...

    async def first(self, model: Model, replication: int, on_part: Any, tracing: Any = None) -> Run:
        return await self.more(model, replication, tracing)

    async def more(self, model: Model, replication: int, tracing: Any = None) -> Run:
        try:
            await asyncio.sleep(3600 if self.stuck else 0)
        finally:
            self.ended += 1
        return simulate_for_page(model, replication, tracing, lambda _: None, lambda: True)

    async def _long_run(self, model: Model) -> LongRun:
        return estimate_for_page(model, lambda: True)

    def close(self) -> None:
        self.closed = True


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "tiny.yaml"
    path.write_text(TINY)
    return path


def visit(file: Path | str, visitor: Callable[[Tab], Awaitable[Any]], workers: Here | None = None) -> Any:
    async def come() -> Any:
        async with opened(file, workers or Here()) as tab:
            return await visitor(tab)

    return asyncio.run(come())


@pytest.mark.parametrize(
    "path, headers",
    [
        ("/open", {}),
        ("/guess/open", {}),
        ("open", {"host": "dsim.example:8000"}),
        ("open", {"host": "127.0.0.1:80"}),
        ("open", {"origin": "http://dsim.example"}),
        ("open", {"origin": "null"}),
    ],
)
def test_unauthorized_requests_are_rejected(file: Path, path: str, headers: dict[str, str]) -> None:
    answer = visit(file, lambda tab: tab.get(path, **headers))
    assert answer.status == 403
    assert "tiny" not in answer.text


def test_the_page_itself_is_answered_and_runs_no_script_but_its_own(file: Path) -> None:
    answer = visit(file, lambda tab: tab.get("open", origin="http://127.0.0.1:8000"))
    assert (answer.status, answer.lines[0]["variants"]) == (200, ["one", "two"])
    policy = answer.headers["content-security-policy"]
    assert "script-src 'self';" in policy and "unsafe" not in policy


def test_the_schema_is_served_as_data_and_is_not_part_of_a_script(file: Path) -> None:
    (nodes,) = visit(file, lambda tab: tab.get("web/schema-outline.json")).lines
    (scenario,) = nodes[0]["either"]
    assert {"services", "traffic", "variants"} <= set(nodes[scenario]["keys"])
    assert any("linkerd_peak_ewma" in node.get("values", ()) for node in nodes)
    assert not [script.name for script in WEB.glob("*.js") if b"linkerd_peak_ewma" in script.read_bytes()]


@pytest.mark.parametrize("path", ["web/../server.py", "web/%2e%2e/server.py", "web//etc/passwd", "web/"])
def test_only_the_browsers_files_are_served(file: Path, path: str) -> None:
    assert visit(file, lambda tab: tab.get(path)).status == 404


INFINITE = {"state": ONE, "at_s": float("inf")}


@pytest.mark.parametrize(
    "body", [b"{", b"[]", b'{"state": 3}', INFINITE, {"state": {"variant": "one"}}, b" " * 200_000]
)
def test_malformed_requests_are_rejected(file: Path, body: Any) -> None:
    assert visit(file, lambda tab: tab.post("ask", body)).status == 400


def test_a_body_of_nothing_but_brackets(file: Path) -> None:
    assert visit(file, lambda tab: tab.post("patch", b"[" * 90_000)).status == 400


def test_a_request_without_a_path_is_refused(file: Path) -> None:
    async def options() -> int:
        async with opened(file, Here()) as tab:
            sent: list[Any] = []

            async def send(message: Any) -> None:
                sent.append(message)

            scope = {"type": "http", "method": "OPTIONS", "path": "*", "headers": []}
            await tab.app(scope, lambda: asyncio.sleep(0), send)
            return int(sent[0]["status"])

    assert asyncio.run(options()) == 403


@pytest.mark.slow
def test_the_page_names_no_file_that_the_scenario_does_not_name(file: Path) -> None:
    """Its sentences would tell what stands there."""
    for name, text in (("secret.csv", "word\nhunter2\n"), ("times.csv", "seconds\n0.001\n")):
        (file.parent / name).write_text(text, "utf-8")
    file.write_text(TINY.replace("exponential(5ms)", "{empirical: {file: times.csv}}"))

    def sentence(cpu: str) -> str:
        state = {**ONE, "set": {"services.api.cpu": cpu}}
        return visit(file, lambda tab: tab.post("patch", {"state": state})).text

    refusal = sentence(f"{{empirical: {{file: {file.parent / 'secret.csv'}}}}}")
    assert "must be a file that the scenario file itself already names" in refusal
    assert "hunter2" not in refusal
    assert "must be a file" in sentence("{empirical: {file: missing.csv}}")
    assert "error" not in sentence("{empirical: {file: times.csv, unit: ms}}")


def test_a_preview_comes_at_once_and_then_more_runs(file: Path) -> None:
    answer = visit(file, lambda tab: tab.post("ask", {"state": MORE, "before": ONE, "view": None}))
    points = [line for line in answer.lines if "runs" in line]
    assert [point["runs"] for point in points] == [1, 2, 3]
    assert points[0]["changed"] is None  # there is nothing yet to compare with
    assert points[-1]["changed"] is not None


def test_a_single_request_is_one_of_the_window_that_is_drawn(file: Path) -> None:
    async def ask(tab: Tab) -> list[Any]:
        return [(await tab.post("journey", {"state": ONE, "at_s": at_s, "slow": True})).lines for at_s in (2.0, 2.9)]

    begin, end = visit(file, ask)
    assert begin == end


def test_previously_simulated_states_are_served_at_once(file: Path) -> None:
    async def twice(tab: Tab) -> list[Any]:
        await tab.post("ask", {"state": ONE})
        return (await tab.post("ask", {"state": ONE, "view": 2})).lines

    (point,) = visit(file, twice)
    assert (point["runs"], point["view"]) == (3, 2)


def test_an_undone_change_is_compared_too(file: Path) -> None:
    async def undone(tab: Tab) -> list[Any]:
        await tab.post("ask", {"state": ONE})
        return (await tab.post("ask", {"state": ONE, "before": MORE, "view": None})).lines

    first, *_, last = visit(file, undone)
    assert (first["runs"], first["changed"]) == (3, None)
    assert last["changed"] is not None


def test_automatic_warm_up_detection(file: Path) -> None:
    async def ask(tab: Tab) -> Any:
        answer = await tab.post("ask", {"state": ONE})
        return answer.lines[-1]["runs"], (await tab.post("structure", {"state": MORE})).lines[0]["warmup_s"]

    file.write_text(TINY.replace("duration: 5s", "duration: 5s, warmup: auto"))
    runs, warmup_s = visit(file, ask)
    assert runs == 3
    assert 0.0 <= warmup_s <= 2.5


@pytest.mark.parametrize("changed", [{"set": {"run.load": "much"}}, {"variant": "three"}])
def test_a_state_that_cannot_run_gets_a_readable_error(file: Path, changed: dict[str, Any]) -> None:
    async def ask(tab: Tab) -> Any:
        question = {"state": {**ONE, **changed}}
        return (await tab.post("ask", question)).lines + (await tab.post("structure", question)).lines

    asked, structure = visit(file, ask)
    assert asked == structure
    assert "must be" in asked["error"]


def test_a_new_request_cancels_the_previous_one_of_the_same_tab_only(file: Path) -> None:
    async def ask(tab: Tab) -> None:
        asked = [asyncio.create_task(tab.post("ask", {"state": ONE, "tab": name})) for name in ("a", "b")]
        await asyncio.sleep(0.05)
        last = asyncio.create_task(tab.post("ask", {"state": MORE, "tab": "a"}))
        await asyncio.wait_for(asked[0], 5)
        assert not asked[1].done()
        tab.gone.set()
        await asyncio.wait_for(asyncio.gather(asked[1], last), 5)

    workers = Here(stuck=True)
    visit(file, ask, workers)
    assert workers.ended and workers.closed


def test_nothing_runs_for_a_browser_that_has_gone(file: Path) -> None:
    async def leave(tab: Tab) -> None:
        asked = asyncio.create_task(tab.post("ask", {"state": ONE}))
        await asyncio.sleep(0.05)
        assert workers.ended == 0
        tab.gone.set()
        await asyncio.wait_for(asked, 5)
        await asyncio.sleep(0.01)
        assert workers.ended == 1

    workers = Here(stuck=True)
    visit(file, leave, workers)


@pytest.mark.parametrize("variant, runs", [("one", 3), ("two", 4)])
def test_the_first_run_begins_before_anybody_asks(file: Path, variant: str, runs: int) -> None:
    async def come_late(tab: Tab) -> None:
        while not workers.ended:
            await asyncio.sleep(0.01)
        lines = tab.session.ask("tab", TabQuery({**ONE, "variant": variant}))
        async for line in lines:
            if line.get("runs") == 3:
                break
        assert workers.ended == runs
        await lines.aclose()

    workers = Here()
    visit(file, lambda tab: asyncio.wait_for(come_late(tab), 60), workers)


def settle(page: WatchedFile) -> int:
    """As the server does it, without its pauses."""
    for _ in range(3):
        if page.was_saved():
            page.read()
    return page.version


def test_the_page_keeps_working_while_the_file_has_an_error(file: Path) -> None:
    page = WatchedFile(file)
    assert settle(page) == 0
    file.write_text(TINY.replace("cpu", "cpuu"))
    assert settle(page) == 1
    assert f"{file}:3: services.api" in page.error
    assert page.scenario.variants == ("one", "two")
    other = file.with_name("other.yaml")
    other.write_text(TINY.replace("two:", "four:"))
    other.replace(file)  # as many editors save
    assert settle(page) == 2
    assert (page.error, page.scenario.variants) == ("", ("one", "four"))


def test_a_deleted_file_is_reported_and_waited_for(file: Path) -> None:
    page = WatchedFile(file)
    file.unlink()
    settle(page)
    assert "deleted or renamed" in page.error
    file.write_text(TINY)
    settle(page)
    assert page.error == ""


@pytest.mark.slow
def test_the_effect_of_a_file_edit_is_shown(file: Path) -> None:
    async def edit(tab: Tab) -> list[Any]:
        answers = []
        for text in (TINY, TINY.replace("5ms", "15ms"), "# slower\n" + TINY.replace("5ms", "15ms")):
            file.write_text(text, "utf-8")
            tab.session.opened.read()
            answers.append((await tab.post("ask", {"state": ONE})).lines)
        return answers

    _, slower, remark = visit(file, edit)
    assert (
        slower[-1]["changed"]["what"] == "The scenario was edited. CPU time of api: 5 ms on average → 15 ms on average"
    )
    assert len(remark) == 1  # nothing had to be simulated again
    assert remark[0]["changed"] is None


@pytest.mark.parametrize("duration", ["5s", "2min", "7001s", "2h", "30d"])
def test_the_page_counts_in_the_same_windows_as_the_terminal(duration: str) -> None:
    model = load_text(TINY.replace("5s, rep", f"{duration}, rep"), "tiny").resolve("one")
    assert adapt_model_for_page(model) == model


def test_no_run_counts_twice_after_an_edit(file: Path) -> None:
    """Another tab may still simulate the old file when the first run of the new one goes on."""

    async def ask() -> None:
        scenario = WatchedFile(file).scenario
        before = StateCache(scenario, Here())  # type: ignore[arg-type]
        was, now = await before.find(ONE), StateCache(scenario, Here(), before)  # type: ignore[arg-type]
        found = await now.find(ONE)
        async with found.growing:
            was.runs.append(simulate(was.model))
            assert (await now.find(ONE)).runs == []
        assert (await now.find(ONE)).runs == was.runs

    asyncio.run(ask())


def test_included_files_are_watched(file: Path) -> None:
    part = file.with_name("part.yaml")
    part.write_text("services: {api: {cpu: 1ms}}\n")
    file.write_text("scenario: tiny\ninclude: part.yaml\ntraffic: {users: {to: api, arrivals: poisson(50/s)}}\n")
    page = WatchedFile(file)
    part.write_text("services: {api: {cpu: 2ms}}\n")
    assert settle(page) == 1


def test_data_files_are_watched(file: Path) -> None:
    times = file.with_name("times.csv")
    times.write_text("5\n")
    file.write_text(TINY.replace("exponential(5ms)", "{empirical: {file: times.csv, unit: ms}}"))
    page = WatchedFile(file)
    before = page.scenario.resolve("one")
    times.write_text("50\n")
    assert settle(page) == 1
    assert page.scenario.resolve("one") != before


def test_a_tab_is_notified_that_the_file_was_saved(file: Path) -> None:
    async def listen(tab: Tab) -> str:
        heard = asyncio.create_task(tab.get("changes"))
        await asyncio.sleep(0.05)
        file.write_text(TINY.replace("5ms", "6ms"))
        while not tab.session.opened.version:
            await asyncio.sleep(0.05)
        await asyncio.sleep(0.2)
        tab.gone.set()
        return (await heard).text

    assert "event: file\ndata: 1\n\n" in visit(file, listen)


def test_a_state_is_saved_into_the_file_that_is_open(file: Path) -> None:
    async def save(tab: Tab) -> Any:
        answer = await tab.post("save", {"state": MORE, "name": "busy"})
        return answer.lines[0], (await tab.get("open")).lines[0]["variants"]

    assert visit(file, save) == ({"variant": "busy"}, ["one", "two", "busy"])


def test_nothing_is_saved_into_the_gallery() -> None:
    question = {"state": {**MORE, "variant": "monolith"}, "name": "busy"}
    answer = visit("quickstart", lambda tab: tab.post("save", question))
    assert "dsim new mine --from quickstart" in answer.lines[0]["error"]


def test_a_variant_that_needs_a_plugin_is_left_out(file: Path) -> None:
    file.write_text(TINY.replace("one: {}", "one: {traffic: {users: {balance: mine}}}"))
    opening = visit(file, lambda tab: tab.get("open")).lines[0]
    assert (opening["variants"], opening["baseline"]) == (["two"], "two")


def test_a_port_that_is_taken(file: Path) -> None:
    from sim.ui.cli.play import listen_on_loopback

    with listen_on_loopback(None) as taken:
        result = CachingRunner().invoke(app, ["play", str(file), "--port", str(taken.getsockname()[1])])
    assert result.exit_code == 2
    assert "Address already in use; choose another" in result.stderr
    with pytest.raises(DsimError, match="from 1 to 65535"):
        listen_on_loopback(70_000)
