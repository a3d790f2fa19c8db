"""What a change did: two states on the same random numbers, compared run by run."""

from __future__ import annotations

import math
from collections.abc import Iterator
from statistics import fmean
from typing import Any, Literal, NamedTuple

from sim.answer.traffic import Estimates
from sim.answer.verdicts import CHEAPER
from sim.experiment.comparison import margin_of
from sim.experiment.costs import hours_samples
from sim.experiment.measures import good_share
from sim.numbers import Kind, in_percent, span, write
from sim.page.headline import Look
from sim.statistics import Estimate, consistent, decide, holm, simultaneous_confidence
from sim.statistics import Verdict as Judgement
from sim.statistics.means import CONFIDENCE
from sim.words import listed

Verdict = Literal["better", "worse", "no difference", "not sure yet", "first look"]
METRICS: dict[str, tuple[str, Kind]] = {
    "availability": ("{} {answered}", "share"),
    "latency_p99_s": ("p99 {}", "time"),
    "done_p99_s": ("p99 {} until all work is done", "time"),
    "throughput_per_s": ("{} answered", "rate"),
}
"""What is looked at, the most telling first."""
ORDER: tuple[Judgement, ...] = ("differs", "undecided", "equal")
"""The first metric that differs is told; without one, the first of which nothing can be said yet."""
SAME_LOAD = 0.01
"""Where loads differ by more than this share, more answers are not better."""


def changed(before: Look, now: Look, what: str, then: str = "before") -> dict[str, Any]:
    """Did it get better or worse? Both have the same replications; `then` says which the other is: `in the file`."""
    verdict, text, interval = _troubles(before, now, then) or _numbers(before, now, then)
    interval = "; ".join(filter(None, [interval, *_besides(before, now)]))
    first = len(now.results.runs) == 1
    return {"what": what, "verdict": "first look" if first else verdict, "text": text, "interval": interval}


def _besides(before: Look, now: Look) -> Iterator[str]:
    """What else a change costs or saves: `33 % fewer instance-hours`, `1,869 acknowledged writes lost instead of 0`."""
    services = [look.results.models[look.variant].services for look in (before, now)]
    if any(service.is_elastic for of in services for service in of):
        base, own = (fmean(hours_samples(look.results, look.variant).values) for look in (before, now))
        if abs(own - base) > CHEAPER * base:
            yield f"{write(abs(own / base - 1.0), 'share', 2)} {'fewer' if own < base else 'more'} instance-hours"
    base, own = (look.answer.lost_writes.value if look.answer.lost_writes else 0.0 for look in (before, now))
    if (base > 0.0) != (own > 0.0):
        yield f"{write(own)} acknowledged writes lost instead of {write(base)}"
    base, own = (sum(len(run.violations) for run in look.results.runs) for look in (before, now))
    if (base > 0) != (own > 0):
        yield f"a rule broken {own} times instead of {base}"


def _troubles(before: Look, now: Look, then: str) -> tuple[Verdict, str, str] | None:
    """Where some runs went another way than others, their number tells more than any mean."""
    stops = [any(run.stopped is not None for run in look.results.runs) for look in (before, now)]
    if all(stops):
        return "not sure yet", "Both stop at a limit, so they cannot be compared", ""
    if any(stops):
        return (
            ("worse", "It stops at a limit", "") if stops[1] else ("better", "It does not stop at a limit any more", "")
        )
    told = now.trouble or before.trouble
    runs = len(now.results.runs)
    if told is None:
        return None
    bad, bad_before = (
        of.trouble.runs if of.trouble and of.trouble.many == told.many else frozenset[int]() for of in (now, before)
    )
    if {len(bad), len(bad_before)} <= {0, runs}:  # all runs of a state went the same way: their numbers tell more
        return None
    text = f"{len(bad)} of {runs} runs {told.many}, {len(bad_before)} {then}"
    if sign_test(len(bad - bad_before), len(bad_before - bad)) <= 1.0 - CONFIDENCE:
        return "worse" if len(bad) > len(bad_before) else "better", text, ""
    return _numbers(before, now, then)[0], text, _in_every_run(before, now)


def _in_every_run(before: Look, now: Look) -> str:
    """Where all runs fare worse, and some of them much worse: `fewer answered in time in each of 6 runs`."""
    shares = [[good_share([run]) for run in look.results.runs] for look in (before, now)]
    signs = {(new > old) - (new < old) for old, new in zip(*shares, strict=True)}
    if signs not in ({1}, {-1}):
        return ""
    return f"{'more' if signs == {1} else 'fewer'} answered{_in_time(now)} in each of {len(shares[0])} runs"


def _in_time(look: Look) -> str:
    return " in time" if look.answer.all_traffic.has_slo else ""


def sign_test(one: int, other: int) -> float:
    """The p of no difference, where so many pairs differ in one way and so many in the other: McNemar's mid-p
    (Fagerland, Lydersen & Laake, BMC Medical Research Methodology 13:91, 2013)."""
    pairs, fewer = one + other, min(one, other)
    if one == other:
        return 1.0
    tail = sum(math.comb(pairs, count) for count in range(fewer)) + 0.5 * math.comb(pairs, fewer)
    return 2.0 * tail / 2.0**pairs


class _Judged(NamedTuple):
    metric: str
    verdict: Judgement
    difference: Estimate

    @property
    def meaning(self) -> Verdict:
        if self.verdict != "differs":
            return "no difference" if self.verdict == "equal" else "not sure yet"
        grows_well = METRICS[self.metric][1] != "time"
        return "better" if (self.difference.value > 0.0) == grows_well else "worse"

    @property
    def interval(self) -> str:
        """`difference 3.43 to 3.56 points`; nothing where one run gave it."""
        if not self.difference.has_interval or self.difference.low == self.difference.high:
            return ""
        kind = METRICS[self.metric][1]
        ends = span(self.difference.low, self.difference.high, kind).replace("–", " to ")
        return f"difference {ends}{' points' if kind == 'share' else ''}"


def _numbers(before: Look, now: Look, then: str) -> tuple[Verdict, str, str]:
    """All traffic together, of the classes that both have."""
    names = [{source.name: None for source in of.sources} for of in (before, now)]
    common = [name for name in names[1] if name in names[0]]
    if not common:
        return "not sure yet", "The two have no traffic in common", ""
    done = any(look.results.has_queues for look in (before, now))
    ends = before.estimates(common, done=done), now.estimates(common, done=done)
    judged = [of for of in _judged(*ends) if of.metric != "throughput_per_s" or of.verdict == "differs"]
    if _runs_are_the_same(before, now):
        judged = [_Judged("availability", "equal", Estimate(0.0))]
    if not judged:
        return "not sure yet", "There are too few requests to compare", ""
    told = {of.metric: _in_words(of, *ends, _in_time(now), then) for of in judged}
    telling = min(judged, key=lambda of: (ORDER.index(of.verdict), told[of.metric].endswith(f"as {then}")))
    opposite = [of for of in judged if {of.meaning, telling.meaning} == {"better", "worse"}]
    text = ", but ".join(told[of.metric] for of in (telling, *opposite[:1]))
    if len(common) < len(names[0] | names[1]):
        text += f" (of {listed(common)}, which both have)"
    return telling.meaning, text, telling.interval


def _in_words(judged: _Judged, before: Estimates, now: Estimates, in_time: str, then: str) -> str:
    """`99.3 % answered in time instead of 95.8 %`"""
    metric, (words, kind) = judged.metric, METRICS[judged.metric]
    old, new = (in_percent(of[metric]) if kind == "share" else write(of[metric].value, kind) for of in (before, now))
    same = judged.verdict == "equal" or old == new
    return words.format(new, answered=f"answered{in_time}") + (f", as {then}" if same else f" instead of {old}")


def _runs_are_the_same(before: Look, now: Look) -> bool:
    """Did every request fare as before? Then the change had no effect, however few requests there were."""
    fared = [
        [
            (scope.name, scope.cohort, scope.latency.mean_s)
            for run in look.results.runs
            for scope in run.scopes
            if scope.kind in ("source", "done")
        ]
        for look in (before, now)
    ]
    return fared[0] == fared[1]


def _judged(before: Estimates, now: Estimates) -> Iterator[_Judged]:
    """Metric by metric. What has no value in one of the two is left out, and so is throughput where the load differs.
    After one run, its difference stands for itself."""
    load = [of["offered_per_s"].value for of in (before, now)]
    metrics = [metric for metric in METRICS if metric in now.samples]
    if abs(load[1] - load[0]) > SAME_LOAD * load[0]:
        metrics.remove("throughput_per_s")
    contrasts = {metric: now.samples[metric].minus(before.samples[metric]) for metric in metrics}
    contrasts = {metric: contrast for metric, contrast in contrasts.items() if math.isfinite(contrast.value)}
    of_each = simultaneous_confidence(len(contrasts))
    adjusted = holm([contrast.p_value() for contrast in contrasts.values()])
    for (metric, contrast), p_value in zip(contrasts.items(), adjusted, strict=True):
        rejected = math.isnan(p_value) or p_value <= 1.0 - CONFIDENCE
        interval = consistent(contrast.interval(of_each), rejected)
        if math.isnan(p_value):
            interval = Estimate(contrast.value, contrast.value, contrast.value)
        verdict, base = decide(interval, margin_of(metric, before[metric]), rejected), before[metric].value
        if METRICS[metric][1] == "share" and interval.has_interval:  # the other end is a share too
            interval = Estimate(interval.value, max(interval.low, -base), min(interval.high, 1.0 - base))
        yield _Judged(metric, verdict, interval)
