"""One timeline for some variants, from the logs of one replication. What they share stands once."""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from sim.answer.overview.acted_timers import NamedTimers
from sim.answer.overview.blocks import Line, Paragraph
from sim.answer.overview.waves import UNTIL, Wave, Waves
from sim.answer.why.event_log import CausalLog
from sim.answer.why.event_text import EventText
from sim.answer.why.simulated import simulated_scenario
from sim.answer.why.violations import first_timeline
from sim.core.names import fault_of_episode
from sim.core.words import listed, quoted, truncate_names
from sim.engine.measures.availability import pooled_availability
from sim.engine.observed.collapse import has_recovered, source_names
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment import Results

TITLE = "Events"
AT_THE_END = "at the end"
CLOSE_S = 1.0
"""Variants share a line if its times differ by no more than this. The line then has the earliest and the latest."""
LONG_RUN_S = 1800.0
"""The times of a run of at least this length are given as on a clock."""
SHORT_RUN_S = 5.0
"""The times of a shorter run are given to the millisecond."""
MOST_NAMED = 3


class SharedWave(NamedTuple):
    wave: Wave
    variants: list[str]


class Events:
    """The timeline of some variants."""

    def __init__(self, results: Results, variants: Sequence[str]) -> None:
        self._results, self._variants = results, variants
        self.replication = typical_replication(results, variants)
        self._runs = [run for variant in variants for run in results.of(variant) if run.replication == self.replication]
        shared: list[SharedWave] = []
        for run in self._runs:
            for wave in _waves(results, run):
                _add(shared, wave, run.variant)
        self.waves = sorted(shared, key=lambda one: one.wave.first_s)

    def paragraph(self, named: NamedTimers) -> Paragraph | None:
        """Return the lines, or None if nothing was logged."""
        duration_s, lines = max(run.duration_s for run in self._runs), []
        for wave, variants in self.waves:
            with_timers = wave._replace(text=wave.text + named.suffix(wave.timers))
            lines.append(_line(with_timers, _owners(variants, self._variants), duration_s))
        width = max((len(line.label) for line in lines), default=0)
        title = f"{TITLE} in run {self.replication + 1}" if len(self._results.of(self._variants[0])) > 1 else TITLE
        return Paragraph([line._replace(label=line.label.rjust(width)) for line in lines], title) if lines else None


def violation_paragraphs(results: Results, variants: Sequence[str]) -> Iterator[Paragraph]:
    """Yield the events of the first request that violates a rule for its effects, in the first variant that has one."""
    if timeline := first_timeline([run for variant in variants for run in results.of(variant)]):
        heading, *links = timeline.links
        owner = f" of {timeline.run.variant}" if len(variants) > 1 else ""
        lines = [Line("" if link.time_s is None else f"{link.time_s:.3f} s", link.text) for link in links]
        lines += [Line(AT_THE_END, f"missing: {listed(timeline.missing)}")] if timeline.missing else []
        yield Paragraph(lines, f"{heading.text} (run {timeline.run.replication + 1}{owner})")


def typical_replication(results: Results, variants: Sequence[str]) -> int:
    """Return the replication that ends as most do, and whose share of bad requests is nearest to the mean in each
    variant. Runs that met no random fault have nothing to show."""
    distances = {run.replication: 0.0 for run in results.runs if run.faults}
    distances = distances or {run.replication: 0.0 for run in results.runs}
    for variant in variants:
        runs = [run for run in results.of(variant) if run.replication in distances and source_names(run)]
        bad_shares = np.nan_to_num([1.0 - pooled_availability([run]) for run in runs])
        recovered = [has_recovered(run, results.models[variant]) for run in runs]
        for run, bad_share, has_ended in zip(runs, bad_shares.tolist(), recovered, strict=True):
            is_in_minority = 2 * recovered.count(has_ended) < len(runs)
            distances[run.replication] += is_in_minority + abs(bad_share - bad_shares.mean()) / (
                bad_shares.max() or 1.0
            )
    return min(distances, key=distances.__getitem__)


def _waves(results: Results, run: Run) -> list[Wave]:
    scenario = simulated_scenario(results, run.variant)
    if scenario is None:  # the log cannot be read without the model
        return list(_fault_waves(run, results.models[run.variant]))
    model, outline = scenario.models[run.variant], results.models[run.variant]
    log = CausalLog(run, model, outline, suspects=[fault.cause for fault in outline.faults])
    return list(Waves(log, EventText(log, scenario.forms[run.variant])))


def _fault_waves(run: Run, outline: Outline) -> Iterator[Wave]:
    first_episodes = {fault_of_episode(name): span_s for name, *span_s in reversed(run.faults)}
    states = {one.name: f"{one.target[1]} is {one.condition}" for one in outline.faults if one.target[0] == "instance"}
    for fault, (from_s, to_s) in first_episodes.items():
        text = f"{states[fault]} ({quoted(fault)})" if fault in states else f"{quoted(fault)} begins"
        yield Wave(text, from_s, from_s, UNTIL if from_s < to_s < run.end_s else "", to_s)


def _add(shared: list[SharedWave], wave: Wave, variant: str) -> None:
    for position, (known, variants) in enumerate(shared):
        if variant not in variants and _is_same(known, wave):
            first_s, last_s = min(known.first_s, wave.first_s), max(known.last_s, wave.last_s)
            merged = known._replace(first_s=first_s, last_s=last_s, until_s=max(known.until_s, wave.until_s))
            shared[position] = SharedWave(merged, [*variants, variant])
            return
    shared.append(SharedWave(wave, [variant]))


def _is_same(one: Wave, other: Wave) -> bool:
    times_s = [(one.first_s, other.first_s), (one.last_s, other.last_s)]
    times_s += [(one.until_s, other.until_s)] if one.ending else []
    is_close = all(math.isclose(*pair, rel_tol=0.0, abs_tol=CLOSE_S) for pair in times_s)
    return is_close and (one.text, one.ending, one.timers) == (other.text, other.ending, other.timers)


def _owners(some: Sequence[str], variants: Sequence[str]) -> str:
    return "" if len(some) == len(variants) else f"{listed(truncate_names(some, MOST_NAMED, least_hidden=2))}: "


def _line(wave: Wave, owners: str, duration_s: float) -> Line:
    is_long, decimals = duration_s >= LONG_RUN_S, 3 if duration_s < SHORT_RUN_S else 1

    def number(time_s: float) -> str:
        minutes, seconds = divmod(round(time_s), 60)
        return f"{minutes // 60}:{minutes % 60:02}:{seconds:02}" if is_long else f"{round(time_s, decimals):g}"

    unit = "" if is_long else " s"
    if math.isinf(wave.first_s):
        return Line(AT_THE_END, owners + wave.text)
    times = "–".join(dict.fromkeys([number(wave.first_s), number(wave.last_s)]))
    ending = wave.ending.format(number(wave.until_s) + unit) if wave.ending else ""
    return Line(times + unit, owners + wave.text + ending)
