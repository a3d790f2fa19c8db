"""Infer callers' timeouts, retries and backoff from the attempts in traces."""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from scipy import special

from sim.importers.fitting.limits.limits import MAX_P_VALUE
from sim.importers.fitting.spans.recording import Recording, group_rows
from sim.importers.fitting.spans.roles import ROUNDING_S
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import count_with_noun

TIMEOUT_SPREAD = 0.08
"""Largest relative difference between the durations of attempts that hit the same timeout."""
MIN_RETRIED_SHARE = 0.85
"""Share of failed attempts that must be followed by another attempt to infer a retry policy."""
NO_WAIT_S = 0.002
SURPRISING_FAILURES = 3.0
"""Expected number of failed calls from which it is significant that a recording has none: that happens by chance only 5
% of the time."""
MAX_ASSUMED_ATTEMPTS = 10


@dataclass
class InferredPolicy:
    """The inferred policy for the calls from a service to an endpoint."""

    slowest_s: float
    timeout_s: float | None = None
    retry: dict[str, Any] | None = None
    why: dict[str, str] = field(default_factory=dict)
    """The evidence for each setting, by scenario key."""
    goes_elsewhere: bool = False
    """Whether no retry went to the instance that had just failed."""
    observed_attempts: int = 1
    """The largest number of attempts per call that the traces show. `retry` may assume more, so compare a configured
    limit with this number."""


@dataclass(frozen=True)
class InferredPolicies:
    by_call: dict[tuple[str, int], InferredPolicy]
    first: np.ndarray
    """For each attempt, the first attempt of the same call."""
    timed_out: np.ndarray


def infer_policies(recording: Recording) -> InferredPolicies:
    attempts, visits = recording.attempts, recording.visits
    names, service_of = recording.service_names_and_indices()
    found = InferredPolicies({}, np.arange(len(attempts)), np.zeros(len(attempts), bool))
    length_s = attempts.duration_s
    for (caller, callee), rows in group_rows(
        service_of[visits.endpoint[attempts.visit]], attempts.callee, among=attempts.visit >= 0
    ):
        failed = attempts.failed[rows]
        policy = found.by_call[names[caller], callee] = InferredPolicy(float(length_s[rows][~failed].max(initial=0.0)))
        if failed.any():
            _infer_timeout(recording, rows, policy, found.timed_out)
            _infer_retry(recording, rows, policy, found)
    return found


def _infer_timeout(recording: Recording, rows: np.ndarray, policy: InferredPolicy, timed_out: np.ndarray) -> None:
    """Infer a timeout from failed attempts of equal duration that few responses exceed, or whose server kept
    working."""
    attempts, visits = recording.attempts, recording.visits
    length_s, failed, served = attempts.duration_s[rows], attempts.failed[rows], attempts.served[rows]
    is_traced = recording.endpoints[attempts.callee[rows[0]]].role == "serves"
    was_answered = is_traced & (served >= 0) & (visits.instance[served] >= 0) & visits.failed[served]
    was_answered &= visits.duration_s[served] < length_s
    was_answered |= attempts.has_error_response[rows] & (not is_traced)
    answers_s = length_s[~failed]
    late = failed & ~was_answered & (length_s > (np.quantile(answers_s, 0.995) if len(answers_s) else 0.0) * 0.98)
    if not late.any():
        return
    usual_s = float(np.median(length_s[late]))
    late &= np.abs(length_s - usual_s) < TIMEOUT_SPREAD * usual_s + 0.002
    went_on = is_traced & late & (visits.duration_s[served] > length_s)
    if late.sum() < (1 if went_on.any() else 2) or late.sum() < 0.7 * (failed & (length_s > 0.9 * usual_s)).sum():
        return
    is_long = length_s > (1.0 - TIMEOUT_SPREAD) * usual_s
    errors = float(failed[~is_long].mean()) if not is_long.all() else 0.0
    if not went_on.any() and special.bdtrc(late.sum() - 1, max(is_long.sum(), late.sum()), errors) > MAX_P_VALUE:
        return  # errors that happened to be slow
    least_s = float(length_s[late].min())
    if not went_on.any() and len(answers_s) and np.median(answers_s) >= least_s - ROUNDING_S:
        return  # Most responses would have timed out too.
    rounded = (float(f"{least_s:.{digits}g}") for digits in (1, 2, 3))
    policy.timeout_s = next(
        (time_s for time_s in rounded if 0.97 * least_s - 0.002 <= time_s <= 1.003 * least_s), least_s
    )
    policy.why["timeout"] = f"{count_with_noun(late.sum(), 'attempt')} failed after that time"
    timed_out[rows[late]] = True


def _infer_retry(recording: Recording, rows: np.ndarray, policy: InferredPolicy, found: InferredPolicies) -> None:
    """Infer retries if an endpoint is called again after a failure clearly more often than after a success, as in a
    loop."""
    attempts = recording.attempts
    rows = rows[np.lexsort((attempts.start_s[rows], attempts.visit[rows]))]
    follows = (np.diff(attempts.visit[rows]) == 0) & (attempts.start_s[rows[1:]] >= attempts.end_s[rows[:-1]] - 1e-5)
    is_good = ~attempts.failed[rows]
    after_answer = float(np.append(follows, False)[is_good].mean()) if is_good.any() else 0.0
    following = _next_attempts(recording, rows[np.isin(attempts.visit[rows], attempts.visit[rows[~is_good]])])
    first_failures = np.array(sorted(following.keys() - following.values()))
    is_repeated = np.array([following[row] >= 0 for row in first_failures.tolist()])
    least = max(MIN_RETRIED_SHARE, (1.0 + after_answer) / 2.0)
    kinds = {"error": ~found.timed_out[first_failures], "timeout": found.timed_out[first_failures]}
    on = [kind for kind, mask in kinds.items() if mask.any() and is_repeated[mask].mean() >= least]
    if not on:
        return
    waits_s: dict[int, list[float]] = defaultdict(list)
    gave_up = []
    for first in first_failures[np.any([kinds[kind] for kind in on], axis=0)].tolist():
        row, tries = first, 1
        while (again := following.get(row, -1)) >= 0:
            waits_s[tries].append(attempts.start_s[again] - attempts.waited_s[again] - attempts.end_s[row])
            found.first[again], row, tries = first, again, tries + 1
        if attempts.failed[row] and tries > 1:
            gave_up.append(tries)
    most = int(np.median(gave_up)) if gave_up else max(waits_s) + 1
    policy.retry = {"attempts": most, "backoff": _infer_backoff([np.maximum(waits_s[n], 0.0) for n in range(1, most)])}
    policy.goes_elsewhere = _retries_avoid_failed_instance(
        recording, {row: again for row, again in following.items() if again >= 0}
    )
    is_explained = bool(gave_up) or policy.goes_elsewhere  # Another instance is reason enough for a retry to succeed.
    allowed = most if is_explained else _assumed_attempt_limit(most, len(rows), 1.0 - float(is_good.mean()))
    policy.retry["attempts"], policy.observed_attempts = allowed, most
    if any(mask.sum() >= 3 and kind not in on for kind, mask in kinds.items()):
        policy.retry["on"] = on
    policy.why["retry"] = f"seen in {count_with_noun(len(waits_s[1]), 'call')}"
    if allowed > most:
        policy.why["retry"] += (
            f"; none needed more than {most} attempts, and {allowed} are assumed to match the failure rate"
        )
    elif not gave_up:
        policy.why["retry"] += "; more attempts may be allowed"


def _assumed_attempt_limit(observed: int, attempts: int, failure_share: float) -> int:
    """Return the retry policy's assumed attempt limit if no traced call gave up and none needed more than `observed`.

    Simulated attempts fail independently. If that would exhaust the observed limit in several of the recorded calls,
    the limit is raised until less than half a call is expected to fail.
    """
    calls = attempts * (1.0 - failure_share)
    if calls * failure_share**observed < SURPRISING_FAILURES:
        return observed
    limits = range(observed, MAX_ASSUMED_ATTEMPTS)
    return next((limit for limit in limits if calls * failure_share**limit < 0.5), max(observed, MAX_ASSUMED_ATTEMPTS))


def _retries_avoid_failed_instance(recording: Recording, following: dict[int, int]) -> bool:
    """Return whether retries avoid the instance that has just failed."""
    served = recording.attempts.served[np.array([*following.items()])]
    before, after = recording.visits.instance[served[(served >= 0).all(axis=1)]].T
    is_known = (before >= 0) & (after >= 0)
    count = len(np.unique(after[is_known]))
    return bool(not (before == after)[is_known].any() and is_known.sum() > 10 * max(count, 2))


def _next_attempts(recording: Recording, rows: np.ndarray) -> dict[int, int]:
    """Map each failed call attempt to its retry: the next attempt by the same request that starts after it and is not
    the retry of another one. The value is -1 if there is none."""
    attempts, found = recording.attempts, dict[int, int]()
    for _, part in group_rows(attempts.visit[rows]):
        mine, taken = rows[part].tolist(), set[int]()
        for row in sorted((row for row in mine if attempts.failed[row]), key=lambda row: attempts.end_s[row]):
            later = (
                other
                for other in mine
                if other != row and other not in taken and attempts.start_s[other] >= attempts.end_s[row] - 1e-5
            )
            found[row] = next((other for other in later if attempts.start_s[other] > attempts.start_s[row]), -1)
            taken.add(found[row])
    return found


def _infer_backoff(waits_s: list[np.ndarray]) -> Any:
    """Infer the backoff from the waits before each retry. Full jitter has a cv of 0.58, equal jitter of 0.19."""
    mean_s, cv = float(waits_s[0].mean()), float(waits_s[0].std() / max(waits_s[0].mean(), 1e-9))
    if np.median(waits_s[0]) < NO_WAIT_S:
        return "none"
    factor = round(float(waits_s[1].mean()) / mean_s * 2.0) / 2.0 if len(waits_s) > 1 and len(waits_s[1]) >= 3 else 1.0
    jitter, share = ("full", 0.5) if cv > 0.38 else ("equal", 0.75) if cv > 0.12 else ("none", 1.0)
    if jitter == "none" and factor <= 1.0:
        return format_duration(mean_s, 2)
    most = (
        {"max": format_duration(mean_s / share * factor ** len(waits_s), 1)}
        if mean_s / share * factor ** len(waits_s) > 1.0
        else {}
    )
    return {
        "initial": format_duration(mean_s / share, 2),
        "factor": max(factor if factor % 1 else int(factor), 1),
        **most,
        "jitter": jitter,
    }
