"""Estimate the real traffic from traces: the length of the recording, the sampling rate, and the arrival process."""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
from scipy import special

from sim.core.errors import DsimError
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.units import format_rate
from sim.importers.fitting.spans.recording import Recording, group_rows
from sim.importers.fitting.spans.sampling import sampled_share
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import count_with_noun

MIN_REQUESTS = 20
PAUSE_FACTOR = 50.0
"""A gap between requests separates two recordings if it is this multiple of the typical gap, and at least
`MIN_PAUSE_S`."""
MIN_PAUSE_S = 30.0
EVEN, BURSTY = 0.3, 1.5
"""Thresholds for the coefficient of variation of inter-arrival times: traffic is fitted as constant below EVEN, and as
bursty above BURSTY."""
ROUND_S = np.outer(10.0 ** np.arange(-3, 2), [1, 1.5, 2, 2.5, 3, 4, 5, 6, 7, 7.5, 8, 9]).ravel()
"""Round latency thresholds that are commonly configured in tail samplers."""
PARTS = 10
RUN_VISITS, RUN_REQUESTS = 400_000, 3000
"""Bounds on the length of a fitted scenario's run: at most this many requests counted at every service that they reach,
and at least this many user requests."""
DURATIONS_S = (10, 30, 60, 120, 300, 600, 1800, 3600, 4 * 3600, 86400)
NEIGHBOURS = 50
"""Number of consecutive requests within which the arrival rate is treated as constant."""


@dataclass(frozen=True)
class EntryTraffic:
    """The traffic of one endpoint at which requests enter the system."""

    endpoint: int
    count: int
    per_s: float
    arrivals: Any
    """The arrival process in scenario syntax."""
    why: str
    counted_by: str = ""
    """The metric or log that gave its rate, if the traces did not."""


@dataclass(frozen=True)
class TracedTraffic:
    """The user traffic that a recording shows, corrected for sampling."""

    entries: list[EntryTraffic]
    """The entry points, the most frequent first."""
    length_s: float
    scale: float
    """Number of real requests per recorded request."""
    how: str
    """The source of the sampling rate, for messages; empty if the traces are assumed to be complete."""
    tail: str
    """The evidence of tail sampling; empty if there is none."""
    swing: str
    """A description of how the load changed during the recording; empty if it was steady."""

    @property
    def is_sampled(self) -> bool:
        return self.scale > 1.25


def estimate_traffic(
    recording: Recording, sampled: float | None, rate_per_s: float | None, is_tail: bool, by: str = "--rate"
) -> TracedTraffic:
    """Estimate the traffic. `sampled` or `rate_per_s`, if given, overrides the estimate.

    Raises: DsimError if there are too few requests.
    """
    visits, rows = recording.visits, recording.entries
    start_s, endpoint = visits.start_s[rows], visits.endpoint[rows]
    length_s = _recorded_duration_s(np.sort(start_s))
    if not len(rows) or (rate_per_s is None and (len(rows) < MIN_REQUESTS or length_s <= 0.0)):
        raise DsimError(
            f"got {count_with_noun(len(rows), 'request')}, "
            f"with {count_with_noun(len(recording.attempts), 'call')}; must be at least "
            f"{MIN_REQUESTS}, ideally thousands; record for some minutes, or give --rate 10/s for a rough model"
        )
    weight, how = _sampling_weights(recording, sampled)
    weight *= 1.0 + recording.headless / len(rows)
    if rate_per_s is not None:
        length_s = length_s if length_s and len(rows) >= MIN_REQUESTS else len(rows) / rate_per_s
        weight, how = weight * rate_per_s * length_s / weight.sum(), f"by {by}"
    succeeded = rows[~visits.failed[rows]]  # Timeouts also gather just above a round latency.
    tail = "they name a tail-sampling policy" if is_tail else _tail_sampling_evidence(visits.duration_s[succeeded])
    entries = []
    for (number,), part in group_rows(endpoint):
        if len(part) < 3 and len(rows) >= MIN_REQUESTS and recording.endpoints[number].role == "job":
            job = recording.endpoints[number]
            service = recording.split_from.get(job.service, job.service)
            recording.notes.append(
                f"The job {service}.{job.name} ran too rarely to estimate its rate, and was left out."
            )
            continue
        is_all = rate_per_s is None and weight[part].mean() < 1.25 and not tail
        entries.append(
            _entry_traffic(number, np.sort(start_s[part]), float(weight[part].sum()) / length_s, length_s, is_all)
        )
    entries.sort(key=lambda entry: (-entry.count, recording.endpoints[entry.endpoint]))
    return TracedTraffic(
        entries, length_s, float(weight.mean()), how, tail, _load_variation_text(start_s, weight, length_s)
    )


def run_duration_s(per_s: float, visits_per_s: float) -> float:
    """Return the run duration in seconds for a fitted scenario, given its rate of user requests and its total request
    rate over all services."""
    wanted_s = max(RUN_REQUESTS / per_s, min(RUN_VISITS / visits_per_s, 300))
    return min(DURATIONS_S, key=lambda duration_s: abs(math.log(duration_s / wanted_s)))


def format_rough_duration(length_s: float) -> str:
    """Format a duration roughly, as in `40 s` or `4 min`."""
    return format_configured_duration(60.0 * round(length_s / 60.0) if length_s > 170.0 else float(f"{length_s:.2g}"))


def _recorded_duration_s(start_s: np.ndarray) -> float:
    """Return the duration of a recording without its pauses, allowing for n requests having n − 1 gaps."""
    gaps_s = np.diff(start_s)
    if not len(gaps_s):
        return 0.0
    usual_s = float(np.sort(gaps_s)[: max(int(0.95 * len(gaps_s)), 1)].mean())
    return float(gaps_s[gaps_s < max(PAUSE_FACTOR * usual_s, MIN_PAUSE_S)].mean()) * len(start_s)


def _sampling_weights(recording: Recording, sampled: float | None) -> tuple[np.ndarray, str]:
    """Return the number of real requests that each recorded one represents, and the source of that number."""
    kept = recording.kept
    if sampled is not None:
        return np.full(len(kept), 1.0 / sampled), "by --sampled"
    if kept.any():
        usual = float(np.median(kept[kept > 0.0])) if np.mean(kept > 0.0) > 0.5 else 1.0
        return 1.0 / np.where(kept > 0.0, kept, usual), "according to their sampling attributes"
    share = sampled_share(recording.trace, recording.trace_upper)
    return np.full(len(kept), 1.0 / share), "as their ids show" if share < 1.0 else ""


def _tail_sampling_evidence(length_s: np.ndarray) -> str:
    """Describe a jump in the number of traces at a round latency, which reveals a tail sampler; "" if there is none."""
    ordered = np.sort(length_s)
    for limit_s in ROUND_S:
        edges = np.searchsorted(ordered, limit_s * np.array([0.85, 0.98, 1.0, 1.02, 1.15]))
        (before, behind), (just_before, just_behind) = np.diff(edges[::2]).tolist(), np.diff(edges[1:4]).tolist()
        is_sharp = just_behind > 2.5 * just_before and 0.1 * behind < just_behind < 0.4 * behind
        is_large = behind > max(2.5 * before, 0.03 * len(ordered))
        if is_sharp and is_large and float(special.bdtrc(behind - 1, before + behind, 0.6)) < 1e-5:
            return f"{behind:,} took just over {format_configured_duration(limit_s)}, and only {before:,} just under it"
    return ""


def _entry_traffic(endpoint: int, start_s: np.ndarray, per_s: float, length_s: float, is_all: bool) -> EntryTraffic:
    """Fit the arrival process of an entry point. Inter-arrival times are used only if no request is missing."""
    gaps_s, evidence = np.diff(start_s), f"{len(start_s):,} in {format_rough_duration(length_s)}"
    gaps_s = gaps_s[gaps_s < max(PAUSE_FACTOR * length_s / len(start_s), MIN_PAUSE_S)]
    cv = float(gaps_s.std() / gaps_s.mean()) if is_all and len(gaps_s) >= 2 and gaps_s.any() else 1.0
    arrivals: Any = f"poisson({rate_text(per_s)})"
    if cv < (EVEN if len(gaps_s) >= 10 else 0.02):
        per_s = 1.0 / float(gaps_s.mean()) if len(gaps_s) < 100 else per_s
        arrivals, evidence = f"constant({rate_text(per_s)})", f"{evidence}, at even intervals"
    elif cv > BURSTY and len(gaps_s) >= 200 and (cv := _local_interarrival_cv(gaps_s)) > BURSTY:
        arrivals = {
            "renewal": {"gap": {"gamma": {"mean": format_duration(1.0 / per_s), "cv": float(f"{min(cv, 5.0):.2g}")}}}
        }
        evidence += ", in bursts"
    return EntryTraffic(endpoint, len(start_s), per_s, arrivals, evidence)


def _local_interarrival_cv(gaps_s: np.ndarray) -> float:
    """Return the gaps' coefficient of variation within short periods. A rate or mix that changes is not a burst."""
    periods = gaps_s[: len(gaps_s) // NEIGHBOURS * NEIGHBOURS].reshape(-1, NEIGHBOURS)
    return float(np.sqrt(np.median(periods.var(axis=1, ddof=1) / np.maximum(periods.mean(axis=1) ** 2, 1e-18))))


def rate_text(per_s: float) -> str:
    return (
        format_rate(per_s, 3)
        if per_s >= 0.1 or not per_s
        else f"{per_s * 3600:.3g}/h"
        if per_s < 1 / 60
        else f"{per_s * 60:.3g}/min"
    )


def _load_variation_text(start_s: np.ndarray, weight: np.ndarray, length_s: float) -> str:
    if len(start_s) < 20 * PARTS or np.ptp(start_s) > 1.1 * length_s:
        return ""
    counts = np.histogram(start_s, PARTS)[0]
    if np.ptp(counts) < max(0.4 * counts.mean(), 7.0 * np.sqrt(counts.mean())):
        return ""
    low, high = (
        format_quantity(count * PARTS / length_s * float(weight.mean()), "rate", 2)
        for count in (min(counts), max(counts))
    )
    return f"the load moved between {low} and {high}, and the scenario uses its mean"
