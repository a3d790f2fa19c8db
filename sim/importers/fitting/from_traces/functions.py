"""Recognize serverless functions by the `faas.*` attributes of their spans, and scale them with `autoscale: lambda`."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from sim.importers.fitting.assumptions import Assumption, insert_by_load
from sim.importers.fitting.limits import limits
from sim.importers.fitting.limits.waiting import time_outside_server_s
from sim.importers.fitting.spans import clocks
from sim.importers.fitting.spans.recording import RecordedFunction, Recording, group_rows, rows_by_group
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import count_with_noun
from sim.importers.known import Basis, Fact

if TYPE_CHECKING:
    from sim.importers.fitting.from_traces.scenario import TraceScenarioBuilder

ASSUMED_LIMIT = 1000
ASSUMED_BOOT_S = 0.5
MIN_BOOT_S = 0.01
"""A smaller difference between cold and warm calls is not taken as the time of a cold start."""
MAX_OVERLAPPING = 0.01
"""Share of the invocations that may overlap in one instance, because of rounded timestamps."""


def find_functions(recording: Recording, is_invocation: np.ndarray, is_cold: np.ndarray) -> None:
    """Fill `recording.functions`. The two masks cover the visits that have spans, which come first."""
    visits, (names, service_of) = recording.visits, recording.service_names_and_indices()
    for (number,), rows in group_rows(service_of[visits.endpoint[: len(is_invocation)]]):
        name = names[number]
        if not is_invocation[rows].any():
            continue
        if reason := _why_not_one_request_per_instance(recording, name, rows):
            recording.notes.append(
                f"{name} is a serverless function, but {reason}, so it has fixed instances and no cold starts. "
                "Describe its scaling with autoscale, and a cold start with start: {boot: 500ms}."
            )
            continue
        cold = rows[is_cold[rows]]
        recording.functions[name] = RecordedFunction(len(rows), len(cold), _boot_time_s(recording, rows, cold))
        first_instance = visits.instance[rows[0]]
        visits.instance[rows] = first_instance


def _why_not_one_request_per_instance(recording: Recording, name: str, rows: np.ndarray) -> str:
    visits = recording.visits
    if recording.endpoints[visits.endpoint[rows[0]]].role != "serves":
        return "messages or timers trigger it"
    parts = rows_by_group(visits.instance[rows])
    levels = limits.concurrency_at_starts(visits.start_s[rows], visits.end_s[rows], parts, clocks.COARSE_S)[0]
    is_concurrent = name not in recording.nameless and np.mean(levels > 1) > MAX_OVERLAPPING
    return "its instances served several requests at once" if is_concurrent else ""


def _boot_time_s(recording: Recording, rows: np.ndarray, cold: np.ndarray) -> float | None:
    """Return how much longer the callers waited outside the span of a cold invocation than of a warm one."""
    outside_s, served = time_outside_server_s(recording), recording.attempts.served
    cold_s, warm_s = (
        outside_s[np.isin(served, part) & ~np.isnan(outside_s)] for part in (cold, np.setdiff1d(rows, cold))
    )
    if not len(cold_s) or not len(warm_s):
        return None
    boot_s = float(np.median(cold_s) - np.median(warm_s))
    return boot_s if boot_s >= MIN_BOOT_S else None


def describe_functions(draft: TraceScenarioBuilder) -> None:
    """Replace the instances and threads of each function with a platform that starts one instance per request."""
    system = draft.described
    for name, function in draft.recording.functions.items():
        if (part := system.parts.get(name)) is None or part.observed is None:
            continue
        for key in ("instances", "concurrency"):
            part.keys.pop(key, None)
            part.unknowns.pop(key, None)
        system.sections[("play",)].value.pop(f"services.{name}.instances", None)
        most = max(ASSUMED_LIMIT, 2 * part.observed.most_at_once)
        why = "a function; its concurrency limit and idle time are assumed"
        part.keys["autoscale"] = Fact({"lambda": {"max": most}}, why, Basis.ASSUMED)
        part.observed = replace(part.observed, limit="a function: one request per instance", has_limit=True)
        path = "services", name
        question, example = f"What is the concurrency limit of {name}?", "autoscale: {lambda: {max: 100}}"
        from_load = next((other.from_load for other in draft.assumptions if other.path == path), 0.0)
        draft.assumptions[:] = [other for other in draft.assumptions if other.path != path]
        assumed = f"A limit of {most:,} was assumed."
        insert_by_load(draft.assumptions, Assumption(from_load, question, assumed, example, path))
        boot = format_duration(function.boot_s or ASSUMED_BOOT_S, 2)
        cold_starts = count_with_noun(function.cold_starts, "cold start")
        if function.boot_s:
            part.keys["start"] = Fact({"boot": boot}, f"the extra wait of callers in {cold_starts}", Basis.OBSERVED)
        else:
            part.keys["start"] = Fact({"boot": boot}, "assumed: the time of a cold start", Basis.ASSUMED)
            question, assumed = f"How long does a cold start of {name} take?", f"No span shows it; {boot} was assumed."
            insert_by_load(draft.assumptions, Assumption(0.0, question, assumed, "start: {boot: 1s}", path))
        if function.cold_starts:
            system.notes.append(
                f"{name} had {cold_starts} in {count_with_noun(function.invocations, 'invocation')}. "
                "Their time stays in the fitted steps, and the simulation adds a cold start whenever it needs "
                "another instance."
            )
