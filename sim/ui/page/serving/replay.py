"""Open the page at one moment of a run, such as the violation that `dsim break` has found."""

from collections.abc import Callable
from dataclasses import replace
from math import nextafter
from urllib.parse import urlencode

from sim.core.errors import PluginError
from sim.core.names import EarlyStop
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.processes import RAISED
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.model import Model
from sim.scenario import Scenario
from sim.systems.failures.messages import runs_process
from sim.ui.page.serving.session import PageSession

SPEED = 0.1


def view_fragment(scenario: Scenario, variant: str | None, at_s: float | None) -> str:
    """Return the URL fragment for a variant, paused at a time with its processes open. Raises: DsimError."""
    model = scenario.resolve(variant or scenario.baseline)
    view: dict[str, object] = {"variant": model.variant}
    if at_s is not None:
        view |= {"at": at_s, "until": at_s, "speed": SPEED}
        if parts := [service.name for service in model.services if runs_process(service)]:
            view["open"] = ",".join(parts)
    return f"#{urlencode(view, safe=',')}"


class ReplaySession(PageSession):
    """Shows a run up to an exception of the user's code, where an ordinary page shows only the error."""

    async def _first_run(self, model: Model, watch: Callable[[Series], None]) -> Run:
        try:
            return await super()._first_run(model, watch)
        except PluginError as error:
            if not (time_s := error.time_s):
                raise
            tracing = replace(default_tracing(model), until_s=nextafter(time_s, 0.0))
            run = await self._workers.first(model, 0, watch, tracing)
            run.stopped = str(EarlyStop(f"at {time_s:.6g} s", str(error)))
            run.journal = [*run.journal, JournalEntry(time_s, "processes", RAISED, "", str(error).partition("\n")[0])]
            return run
