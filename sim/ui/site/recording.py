"""Stored runs, which the home page and the lessons play without loading the simulator."""

from collections.abc import Sequence

from sim.core.errors import DsimError
from sim.engine.observed.blame import default_tracing
from sim.model import Model
from sim.scenario import Scenario
from sim.ui.page.content.inside import BEFORE, LIVE_EVENTS, LogWindow, event_log_json
from sim.ui.page.content.time_series import mean_latencies
from sim.ui.page.content.view_data import state_json
from sim.ui.page.editing.canvas import drawing_of
from sim.ui.page.editing.in_memory import MemorySource
from sim.ui.page.serving.session import Line, PageSession
from sim.ui.site.lesson import View
from sim.ui.site.pool import InProcessPool


async def record(scenario: Scenario, views: Sequence[View]) -> list[Line]:
    """Return a `StoredRun` of `protocol.ts` for each view: its variant's first run, with the events that it shows."""
    session = PageSession(MemorySource(scenario), pool := InProcessPool())
    runs: list[Line] = []
    opening: Line = session.open() | {"notes": []}
    opening["view"] = {"hide": opening["view"].get("hide", "")}
    for view in views:
        state = await session.state_cache.find({"variant": view.variant, "set": {}, "acts": []})
        state.keep_long_run(None)  # a lesson explains a single run
        if not state.runs:
            state.runs.append(await pool.more(state.model, 0, default_tracing(state.model)))
        if view.messages and state.runs[0].sampled:
            raise DsimError(f"{scenario.name}: is sampled, so it has no single messages; set run.sampling: none")
        result: Line = state_json(state, None, None, 0, 1) | {"cause": None}
        if view.latency_of:
            means_s = mean_latencies(state.runs[0], "source")
            result["course"] = result["course"] | {"means_s": [(name, means_s[name]) for name in view.latency_of]}
        runs.append(
            {
                "start": {"opening": opening | {"baseline": view.variant}},
                "draw": {"content": drawing_of(scenario)},
                "structure": state.structure_json() | {"knobs": []},
                "ask": result,
                "events": _events(scenario.name, state.model, view) if view.messages else None,
            }
        )
    return runs


def _events(name: str, model: Model, view: View) -> Line:
    length_s = (view.until - view.at) / (1.0 - 1.5 * BEFORE)
    log = event_log_json(model, 0, LogWindow(view.at, length_s, LIVE_EVENTS))
    if log["until_s"] < view.until - 1e-9:
        raise DsimError(
            f"{name}: has more than {LIVE_EVENTS:,} events around {view.at:g}s to {view.until:g}s of {view.variant}; "
            "shorten that step of the lesson, lower the load, or leave out messages"
        )
    # The name of a default endpoint means nothing to a reader who has not seen the scenario.
    unnamed = [f"{service.name}.main" for service in model.services]
    return log | {"events": [["request" if field in unnamed else field for field in event] for event in log["events"]]}
