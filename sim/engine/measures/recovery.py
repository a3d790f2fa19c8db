"""The time to recover: from the end of a fault or load spike until errors, latency and queues are back to normal."""

__lazy_modules__ = ["sim.core.statistics.contrast", "sim.core.statistics.paired"]

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from sim.core.numbers import format_quantity
from sim.core.statistics import Averages, Estimate
from sim.core.statistics.contrast import Contrast
from sim.core.statistics.estimate import withheld_estimate
from sim.core.statistics.means import CONFIDENCE
from sim.core.statistics.paired import sign_test
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.collapse import is_recovering
from sim.engine.observed.recovery import Recovery, find_recoveries
from sim.engine.observed.run import Run

NOT_MEASURED = "not measured"


@dataclass(frozen=True, slots=True)
class RecoveryTimes:
    """The longest recovery of each replication. Their mean is infinite if one replication never recovers."""

    longest: Sequence[Recovery]

    @property
    def times_s(self) -> list[float]:
        return [recovery.time_s for recovery in self.longest]

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        runs = len(self.longest)
        if never := self.times_s.count(math.inf):
            return Estimate(
                math.inf, reason=f"no recovery before the end of {never} of {runs} run{'s' if runs > 1 else ''}"
            )
        if reasons := [recovery.detail for recovery in self.longest if math.isnan(recovery.time_s)]:
            which = "" if len(reasons) == runs else f" in {len(reasons)} of {runs} runs"
            return withheld_estimate(f"{NOT_MEASURED}{which}: {reasons[0]}")
        return Averages(self.times_s).estimate(confidence)

    def difference_from(self, base: RecoveryTimes, factor: float = 1.0) -> Contrast:
        """Return the paired difference. If it is infinite, a sign test on the runs that never recover judges it."""
        before, now = base.estimate(), self.estimate()
        if math.isnan(now.value - before.value):
            return Contrast(math.nan, reason=(before if math.isnan(before.value) else now).reason)
        if math.isinf(now.value - before.value):
            chance = sign_test(self.times_s.count(math.inf), base.times_s.count(math.inf))
            reason = (now if math.isinf(now.value) else before).reason
            return Contrast(now.value - before.value, infinite_p=chance, reason=reason)
        return Averages(self.times_s).difference_from(Averages(base.times_s), factor)


@register
class RecoveryTime(Measure):
    """The longest time to recover in a run (`sim.engine.observed.recovery`)."""

    name, claim, label, heading = "recovery_s", "recovery", "time to recover", "Recovery"
    unit, better, place, whole_run_only, only_if_claimed = "time", "less", 60, True, True
    shared = "all traffic shares the queues"
    infinite = "not reached before the end of the run"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return _longest_recovery(run, seen).time_s

    def samples(self, seen: MeasureInput) -> RecoveryTimes:
        return RecoveryTimes([_longest_recovery(run, seen) for run in seen.runs])

    def text(self, of: Estimate, *, spread: bool = True) -> str:
        return NOT_MEASURED if math.isnan(of.value) else super().text(of, spread=spread)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        assert seen.outline is not None
        longest = self.samples(seen).longest
        causes = Counter(one.detail for one in longest if one.detail and math.isinf(one.time_s) == math.isinf(of.value))
        cause = causes.most_common(1)[0][0] if causes else ""
        if self.is_unfinished(seen):
            return "still recovering when the run ended; a longer run.duration shows how long it takes"
        if math.isinf(of.value):
            return RecoveryTimes(longest).estimate().reason + (f"; {cause} stays abnormal" if cause else "")
        window = format_quantity(seen.outline.run.window_s, "time")
        slowest = f"; {cause} takes longest" if cause else ""
        unmeasured = [one.detail for run in seen.runs for one in _recoveries(run, seen) if math.isnan(one.time_s)]
        omitted = f"; a last fault or spike is {NOT_MEASURED}: {unmeasured[0]}" if unmeasured else ""
        return (
            f"back to normal {self.text(of)} after the fault or spike ends (in windows of {window}){slowest}{omitted}"
        )

    def is_unfinished(self, seen: MeasureInput) -> bool:
        """Return whether some runs have not recovered, and all of those were still recovering at their end."""
        late = [run for run in seen.runs if math.isinf(self.of_run(run, seen))]
        return bool(late) and all(seen.outline and is_recovering(run, seen.outline) for run in late)

    def missing_value_sentence(self, of: Estimate) -> str:
        return of.reason


def _recoveries(run: Run, seen: MeasureInput) -> list[Recovery]:
    """Return the recoveries of a run. Its fault-free twin is simulated only if something looks abnormal without it."""
    if seen.outline is None:
        return [Recovery(math.nan, "it exists only for the whole system")]
    found = find_recoveries(run, seen.outline)
    has_spikes = any(source.spikes for source in seen.outline.sources)  # the fault-free run has them too
    if has_spikes or run.stopped or not any(one.time_s > 0.0 for one in found):
        return found
    return find_recoveries(run, seen.outline, run.without_faults())


def _longest_recovery(run: Run, seen: MeasureInput) -> Recovery:
    """Return the longest measured recovery of a run, or the reason why none is measured."""
    found = _recoveries(run, seen)
    return max((one for one in found if not math.isnan(one.time_s)), default=found[0])
