"""Run one replication: a `Model` goes in, and a `Run` comes out.

`simulation` is the entry point. `clock` merges the events of the kernel's `loop` (requests) with SimPy's
(`daemons`), which act through `cluster`. `observed` has the `Run` and its readers, and `measures` the numbers by
which runs are judged. `sampling` shortens long runs; `fault_free` runs a model without its faults.

- `failure_notes`: Note the reason of each failure that arises in Python.
- `tables`: Access the kernel's tables.
- `control`: The control plane: its hosts, messages and timers.
- `connections`: Connections between daemons, such as those from a registry's clients to its servers.
- `lifecycle`: How instances start, stop and fail.
- `locks`: Locks that requests wait for.
- `lowering`: Write a model into the kernel's tables.
- `recording`: Measure a running simulation.
- `arrivals`: Compiled code that starts requests: open-loop arrivals, closed-loop users and control-plane probes.
- `behaviours`: Handlers that a user writes as SimPy generators.
- `callbacks`: Let the compiled kernel call hooks that are plain Python.
- `dispatch`: Compiled code that passes each event to its handler.
- `effects`: The control plane's side of `sim.kernel.effects`: its `tables`, the `recorder` of a run, and
  `timelines`.
- `event_log`: Record the messages, state changes and faults in windows of a run, by simulating it again.
- `inspection`: The detailed event log: the state of every instance, the messages of compiled protocols, and
  requests.
- `late_jobs`: Find the jobs that a request can still cause after it has timed out.
- `cache_contents`: Tell the kernel which servers of caches have started empty.
- `log_entries`: The entries of an event log.
- `message_fates`: Say what had become of a traced message by a given time.
- `paths`: Name the waits of steps and processes that run in Python, for breakdowns.
- `processes`: Runs the code of `sim.Process` objects in simulated time.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from sim.engine.observed.run import Run
    from sim.engine.simulation import Simulation, prepare, simulate

__all__ = ["Run", "Simulation", "prepare", "simulate"]


def __getattr__(name: str) -> Any:
    """Import the simulation on first use: reading runs (`observed`, `measures`) does not need it."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module("sim.engine.simulation"), name)
