"""dsim: describe a distributed system in a file, simulate it, learn its throughput, latency and availability.

Start with `run`, `compare` and `select`:

    import sim

    results = sim.run("quickstart")  # a gallery name, a file, a dict or a `System`
    print(results.compare())  # which variant is better, and why
    during = results.select(fault="app-2 dies")  # any variants, parts of the system and period
    print(during.table(["errors", "p99_ok"]))
    during.plot("errors")

`help(sim.run)`, `help(sim.Results.compare)` and `help(sim.Results.select)` describe their arguments. Each command of
`dsim` also has a function of its name, such as `sim.capacity` or `sim.why`.
"""

from collections.abc import Sequence
from importlib import import_module
from types import FunctionType
from typing import TYPE_CHECKING, Any

from sim.core.version import __version__

if TYPE_CHECKING:
    from sim import build as build
    from sim import network
    from sim.core.confinement import confined
    from sim.core.errors import DsimError
    from sim.engine.processes.messages import CallError
    from sim.experiment import Results, load_results
    from sim.experiment import run_scenario as run
    from sim.experiment.changes import compare_results as compare
    from sim.experiment.live import follow
    from sim.experiment.live import trace_requests as trace
    from sim.experiment.states import states
    from sim.experiment.stepping import start
    from sim.experiment.sweeps.sweep import load_sweep
    from sim.experiment.sweeps.sweep import run_sweep as sweep
    from sim.importers.calibration.files import calibrate_file as calibrate
    from sim.importers.fitting.fit import fit_traces as fit
    from sim.importers.verification.verify import verify
    from sim.scenario import Scenario, load, load_text
    from sim.scenario.analysis import explain_scenario as explain
    from sim.scenario.builder.system import System
    from sim.scenario.schema import schema
    from sim.search.capacity.highest_load import find_capacity as capacity
    from sim.search.capacity.least import find_least as least
    from sim.search.causes.why import find_causes as why
    from sim.search.challenges.challenge import load_challenge as challenge
    from sim.search.challenges.predictions import check_prediction
    from sim.search.counterexamples.search import break_
    from sim.search.decisions.advise import find_cheapest_design as advise
    from sim.search.decisions.rank import rank_numbers as rank
    from sim.search.linting.lint import lint_scenario as lint
    from sim.systems.maelstrom.launch import maelstrom
    from sim.systems.python.asgi import AsgiProcess
    from sim.systems.python.autoscaler import Autoscaler
    from sim.systems.python.fault import Fault
    from sim.systems.python.measure import Measure
    from sim.systems.python.policies import Balancer, Limit
    from sim.systems.python.process import Process
    from sim.ui import functions
    from sim.ui.functions import check, diff, new, play, upgrade
    from sim.ui.mcp import serve as mcp
    from sim.ui.page.content.structure import structure_of as structure
    from sim.ui.report_function import report
    from sim.ui.site.build import write_site as site

    format = functions.format_files
    list = functions.list_entries

# `list` and `format` are left out, because `from sim import *` would replace the built-in functions.
__all__ = [
    "AsgiProcess",
    "Autoscaler",
    "Balancer",
    "CallError",
    "DsimError",
    "Fault",
    "Limit",
    "Measure",
    "Process",
    "Results",
    "Scenario",
    "System",
    "__version__",
    "advise",
    "break_",
    "calibrate",
    "capacity",
    "challenge",
    "check",
    "check_prediction",
    "compare",
    "confined",
    "diff",
    "explain",
    "fit",
    "follow",
    "least",
    "lint",
    "load",
    "load_results",
    "load_sweep",
    "load_text",
    "maelstrom",
    "mcp",
    "network",
    "new",
    "play",
    "rank",
    "report",
    "run",
    "schema",
    "site",
    "start",
    "states",
    "structure",
    "sweep",
    "trace",
    "upgrade",
    "verify",
    "why",
]

_HOMES = {
    "System": ("sim.scenario.builder.system", "System"),
    "AsgiProcess": ("sim.systems.python.asgi", "AsgiProcess"),
    "Process": ("sim.systems.python.process", "Process"),
    "CallError": ("sim.engine.processes.messages", "CallError"),
    "Autoscaler": ("sim.systems.python.autoscaler", "Autoscaler"),
    "Balancer": ("sim.systems.python.policies", "Balancer"),
    "Fault": ("sim.systems.python.fault", "Fault"),
    "Limit": ("sim.systems.python.policies", "Limit"),
    "Measure": ("sim.systems.python.measure", "Measure"),
    "start": ("sim.experiment.stepping", "start"),
    "DsimError": ("sim.core.errors", "DsimError"),
    "Results": ("sim.experiment", "Results"),
    "Scenario": ("sim.scenario", "Scenario"),
    "advise": ("sim.search.decisions.advise", "find_cheapest_design"),
    "break_": ("sim.search.counterexamples.search", "break_"),
    "calibrate": ("sim.importers.calibration.files", "calibrate_file"),
    "capacity": ("sim.search.capacity.highest_load", "find_capacity"),
    "challenge": ("sim.search.challenges.challenge", "load_challenge"),
    "check": ("sim.ui.functions", "check"),
    "check_prediction": ("sim.search.challenges.predictions", "check_prediction"),
    "compare": ("sim.experiment.changes", "compare_results"),
    "confined": ("sim.core.confinement", "confined"),
    "diff": ("sim.ui.functions", "diff"),
    "explain": ("sim.scenario.analysis", "explain_scenario"),
    "fit": ("sim.importers.fitting.fit", "fit_traces"),
    "follow": ("sim.experiment.live", "follow"),
    "format": ("sim.ui.functions", "format_files"),
    "least": ("sim.search.capacity.least", "find_least"),
    "lint": ("sim.search.linting.lint", "lint_scenario"),
    "list": ("sim.ui.functions", "list_entries"),
    "load": ("sim.scenario", "load"),
    "load_results": ("sim.experiment", "load_results"),
    "load_sweep": ("sim.experiment.sweeps.sweep", "load_sweep"),
    "load_text": ("sim.scenario", "load_text"),
    "maelstrom": ("sim.systems.maelstrom.launch", "maelstrom"),
    "mcp": ("sim.ui.mcp", "serve"),
    "new": ("sim.ui.functions", "new"),
    "play": ("sim.ui.functions", "play"),
    "rank": ("sim.search.decisions.rank", "rank_numbers"),
    "report": ("sim.ui.report_function", "report"),
    "run": ("sim.experiment", "run_scenario"),
    "schema": ("sim.scenario", "schema"),
    "site": ("sim.ui.site.build", "write_site"),
    "states": ("sim.experiment.states", "states"),
    "structure": ("sim.ui.page.content.structure", "structure_of"),
    "sweep": ("sim.experiment.sweeps.sweep", "run_sweep"),
    "trace": ("sim.experiment.live", "trace_requests"),
    "upgrade": ("sim.ui.functions", "upgrade"),
    "verify": ("sim.importers.verification.verify", "verify"),
    "why": ("sim.search.causes.why", "find_causes"),
}


def _import_name(name: str) -> Any:
    """Import a name when it is first used, so that `import sim` costs nothing."""
    if name in ("build", "data", "network", "workloads"):
        return import_module(f"sim.{name}")
    if name not in _HOMES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}; it offers {', '.join(__all__)}")
    module, attribute = _HOMES[name]
    value = getattr(import_module(module), attribute)
    if isinstance(value, FunctionType) and name != attribute:
        _give_public_name(value, name)
    globals()[name] = value
    return value


def _give_public_name(function: FunctionType, name: str) -> None:
    """Make `help`, TypeErrors and `pickle` know a function by its name in `sim`, not by that in its module."""
    function.__name__ = function.__qualname__ = name
    function.__module__ = __name__
    if wrapped := getattr(function, "__wrapped__", None):
        _give_public_name(wrapped, name)


if not TYPE_CHECKING:  # type checkers would accept every misspelled name
    __getattr__ = _import_name


def __dir__() -> Sequence[str]:
    return sorted({*__all__, *_HOMES})
