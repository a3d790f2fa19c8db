"""The answer in one line: what share of the requests was answered in time, or what went wrong before that matters."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Literal

from sim.answer.answer import NOT_RECOVERED, Answer, brief_answer, primary_measure_text
from sim.answer.outlier_groups import outcome
from sim.answer.traffic import total_traffic
from sim.core.names import Stop
from sim.core.numbers import fits_plus_minus, in_percent, interval_ends, measured, spread_of, write
from sim.core.statistics import Estimate
from sim.engine.measures import MEASURES
from sim.engine.measures.availability import good_share
from sim.engine.observed.outline import SourceOutline
from sim.experiment import Results
from sim.experiment.estimates import Estimates

Tone = Literal["good", "late", "bad"]
GOOD, LATE = 0.99, 0.9
"""Shares of requests answered in time from which on a run is good, or at least not bad, where no other is declared."""
WIDE = 0.1
"""Half an interval that is wider says only that there are too few runs."""


@dataclass(frozen=True, slots=True)
class Trouble:
    """Runs that went another way than the others, so that a mean of all describes none."""

    one: str
    """What such a run does: `it never recovers`."""
    short: str
    """The same after the run's name: `never recovers`."""
    many: str
    """The same of several: `never recover`."""
    runs: frozenset[int]
    """Their replications."""


TROUBLES = {
    "stopped": ("it stops at a limit", "stops at a limit", "stop at a limit"),
    NOT_RECOVERED: ("it never recovers", "never recovers", "never recover"),
    "had lower availability": ("many more requests fail", "many more requests fail", "fail many more requests"),
    "were much slower": ("it is much slower", "is much slower", "are much slower"),
}


class Look:
    """Some runs of one state, and what was found in them."""

    def __init__(self, results: Results) -> None:
        """Of one variant."""
        self.results, self.variant = results, results.variants[0]

    @cached_property
    def answer(self) -> Answer:
        return brief_answer(self.results, self.variant)

    def estimates(self, sources: Sequence[str]) -> Estimates:
        """Of some classes of traffic together."""
        found = self.answer.all_traffic.estimates
        if len(sources) == len(self.sources) and isinstance(found, Estimates):
            return found
        return self.results.measured(self.variant, *sources)

    @cached_property
    def trouble(self) -> Trouble | None:
        """The worst that happened to some runs, or to all."""
        stopped = [run.replication for run in self.results.runs if run.stopped is not None]
        if stopped:
            return Trouble(*TROUBLES["stopped"], frozenset(stopped))
        if self.answer.stuck:
            return Trouble(*TROUBLES[NOT_RECOVERED], frozenset(self.answer.stuck.replications))
        for fates in self.answer.fates:
            return Trouble(*TROUBLES[fates.happened], frozenset(fates.groups[0].replications))
        return None

    @property
    def sources(self) -> Sequence[SourceOutline]:
        return self.results.models[self.variant].sources


def headline(look: Look) -> dict[str, Any]:
    """The answer in large type, what stands beside it, and its tone."""
    answer, of = look.answer, look.answer.all_traffic
    if look.trouble:
        return _of_trouble(look, look.trouble)
    if not of.estimates["offered_per_s"].value > 0.0:
        return _line("No request arrived", tone="late")
    share = of.estimates["availability"]
    text, spread = share_and_spread(share, answer.failures.offered)
    in_time = f"{text} {of.well}"
    if judged := primary_measure_text(look.results, look.variant, spread=False):
        return _line(judged[0].upper() + judged[1:] if judged[1].isalpha() else judged, aside=in_time)
    if answer.growth is not None and share.value < GOOD:
        return _line(f"{answer.growth.service} cannot keep up", aside=in_time, tone="bad")
    if answer.minorities:
        worst = answer.minorities[0]
        figure = outcome(worst) if worst.slow_p50_s else write(1.0 - worst.bad_share, "share")
        return _line(in_time, spread, f"{worst.name}: {figure}", tone_of(share.value, look))
    return _line(in_time, spread, _slowest(answer), tone_of(share.value, look))


def _slowest(answer: Answer) -> str:
    """`p99 248 ms`; with queues also when all work was done. Nothing where there were too few requests."""
    estimates = answer.all_traffic.estimates
    fails = math.isinf(estimates["latency_p99_s"].value)
    told = (
        {"p99 {} of successful requests": estimates["latency_p99_ok_s"]}
        if fails
        else {"p99 {}": estimates["latency_p99_s"]}
    )
    if answer.done:
        told["all work done: p99 {}"] = answer.done["done_p99_s"]
        if math.isinf(answer.done["done_p99_s"].value):
            told["p99 {} of the work that was done"] = answer.done["done_p99_ok_s"]
    return "; ".join(words.format(write(of.value, "time")) for words, of in told.items() if math.isfinite(of.value))


def _of_trouble(look: Look, found: Trouble) -> dict[str, Any]:
    runs = look.results.runs
    others = [run for run in runs if run.replication not in found.runs]
    if others:
        rest = total_traffic(replace(look.results, runs=others), look.variant)
        share = measured(rest.estimates["availability"], "share", spread=False)
        text = f"In {len(found.runs)} of {len(runs)} runs {found.one}"
        return _line(text, aside=f"in the others {share} {rest.well}", tone="bad")
    if look.answer.stuck:
        return _line(look.answer.stuck.which, aside=look.answer.stuck.then, tone="bad")
    stop = Stop.read(str(runs[0].stopped))
    return _line(f"Stopped {stop.when}", aside=stop.in_short, tone="bad")


def alerts(look: Look, told: Mapping[str, Any]) -> Iterator[str]:
    """What has to be known besides, without what the headline has told."""
    yield from filter(None, (MEASURES[name].alert(of.estimate) for name, of in look.answer.extras.items()))
    stuck = look.answer.stuck
    for alert in look.answer.alerts:
        rest = stuck.then if stuck and (alert, told["text"]) == (stuck.sentence, stuck.which) else alert
        if rest != told["aside"]:
            yield f"{rest[:1].upper()}{rest[1:]}"


def _line(text: str, spread: str = "", aside: str = "", tone: Tone = "good") -> dict[str, Any]:
    return {"text": text, "spread": spread, "aside": aside, "tone": tone}


def share_and_spread(share: Estimate, requests: int) -> tuple[str, str]:
    """`99.49 %` and `± 0.02`. Of a share that no run differs from, how many requests say so."""
    if share.value in (0.0, 1.0):
        return in_percent(share), f"{'none' if share.value == 0.0 else 'all'} of {requests:,} requests"
    number, width = measured(share, "share", spread=False), spread_of(share, "share")
    if width and share.half_width > WIDE:
        return number, "not exact yet"
    return number, width and (f"± {width}" if fits_plus_minus(share, "share") else interval_ends(share, "share"))


def tone_of(share: float, look: Look) -> Tone:
    """Of a share of requests answered in time."""
    declared = [source.slo_availability for source in look.sources if source.slo_availability is not None]
    due = max(declared, default=GOOD)
    return "good" if share >= due else "late" if share >= min(LATE, due) else "bad"


def squares(look: Look) -> list[dict[str, Any]]:
    """A run each, with its fate."""
    answered = "in time" if look.answer.all_traffic.has_slo else "answered"
    found = []
    for run in look.results.runs:
        share = good_share([run])
        text, tone = f"run {run.replication + 1}: {write(share, 'share')} {answered}", tone_of(share, look)
        if look.trouble and run.replication in look.trouble.runs:
            text, tone = f"{text}, {look.trouble.short}", "bad"
        found.append({"replication": run.replication, "tone": tone, "text": text})
    return found
