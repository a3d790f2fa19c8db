"""What callers do about slow and failed answers, as far as it happened: timeouts, retries and their back-off."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from scipy import special

from sim.importers.fitting.distributions import time_text
from sim.importers.fitting.limits import CHANCE
from sim.importers.fitting.recording import Recording, groups
from sim.importers.fitting.yaml_text import so_many

TOGETHER = 0.08
"""Attempts that ran into one timeout differ in length by at most this share."""
AGAIN = 0.85
"""Share of failed attempts that another must follow."""
NO_WAIT_S = 0.002
SURPRISING_FAILURES = 3.0
"""Where so many failed calls are expected, a recording has none only 5 % of the time."""
MOST_ASSUMED_ATTEMPTS = 10


@dataclass
class Policy:
    """Of the calls of a service to an endpoint."""

    slowest_s: float
    timeout_s: float | None = None
    retry: dict[str, Any] | None = None
    why: dict[str, str] = field(default_factory=dict)
    """By key."""
    goes_elsewhere: bool = False
    """No retry asked the instance that had just failed."""
    observed_attempts: int = 1
    """The attempts that the traces show. `retry` may assume more, so compare a configured limit with this number."""


@dataclass(frozen=True)
class Policies:
    of: dict[tuple[str, int], Policy]
    first: np.ndarray
    """Of each attempt: the first one of its call."""
    timed_out: np.ndarray


def policies_of(recording: Recording) -> Policies:
    attempts, visits = recording.attempts, recording.visits
    names, service_of = recording.services()
    found = Policies({}, np.arange(len(attempts)), np.zeros(len(attempts), bool))
    length_s = attempts.length_s
    for (caller, callee), rows in groups(
        service_of[visits.endpoint[attempts.visit]], attempts.callee, among=attempts.visit >= 0
    ):
        failed = attempts.failed[rows]
        policy = found.of[names[caller], callee] = Policy(float(length_s[rows][~failed].max(initial=0.0)))
        if failed.any():
            _timeout(recording, rows, policy, found.timed_out)
            _retry(recording, rows, policy, found)
    return found


def _timeout(recording: Recording, rows: np.ndarray, policy: Policy, timed_out: np.ndarray) -> None:
    """Failed attempts of one length, which hardly an answer exceeds; or one whose server went on after it."""
    attempts, visits = recording.attempts, recording.visits
    length_s, failed, served = attempts.length_s[rows], attempts.failed[rows], attempts.served[rows]
    is_traced = recording.endpoints[attempts.callee[rows[0]]].role == "serves"
    was_answered = is_traced & (served >= 0) & (visits.instance[served] >= 0) & visits.failed[served]
    was_answered &= visits.length_s[served] < length_s
    answers_s = length_s[~failed]
    late = failed & ~was_answered & (length_s > (np.quantile(answers_s, 0.995) if len(answers_s) else 0.0) * 0.98)
    if not late.any():
        return
    usual_s = float(np.median(length_s[late]))
    late &= np.abs(length_s - usual_s) < TOGETHER * usual_s + 0.002
    went_on = is_traced & late & (visits.length_s[served] > length_s)
    if late.sum() < (1 if went_on.any() else 2) or late.sum() < 0.7 * (failed & (length_s > 0.9 * usual_s)).sum():
        return
    is_long = length_s > (1.0 - TOGETHER) * usual_s
    errors = float(failed[~is_long].mean()) if not is_long.all() else 0.0
    if not went_on.any() and special.bdtrc(late.sum() - 1, max(is_long.sum(), late.sum()), errors) > CHANCE:
        return  # errors that happened to be slow
    least_s = float(length_s[late].min())
    rounded = (float(f"{least_s:.{digits}g}") for digits in (1, 2, 3))
    policy.timeout_s = next(
        (time_s for time_s in rounded if 0.97 * least_s - 0.002 <= time_s <= 1.003 * least_s), least_s
    )
    policy.why["timeout"] = f"{so_many(late.sum(), 'attempt')} failed after that time"
    timed_out[rows[late]] = True


def _retry(recording: Recording, rows: np.ndarray, policy: Policy, found: Policies) -> None:
    """After a failure the same endpoint is asked again, more surely than after an answer, as in a loop."""
    attempts = recording.attempts
    rows = rows[np.lexsort((attempts.start_s[rows], attempts.visit[rows]))]
    follows = (np.diff(attempts.visit[rows]) == 0) & (attempts.start_s[rows[1:]] >= attempts.end_s[rows[:-1]] - 1e-5)
    is_good = ~attempts.failed[rows]
    after_answer = float(np.append(follows, False)[is_good].mean()) if is_good.any() else 0.0
    following = _following(recording, rows[np.isin(attempts.visit[rows], attempts.visit[rows[~is_good]])])
    first_failures = np.array(sorted(following.keys() - following.values()))
    is_repeated = np.array([following[row] >= 0 for row in first_failures.tolist()])
    least = max(AGAIN, (1.0 + after_answer) / 2.0)
    kinds = {"error": ~found.timed_out[first_failures], "timeout": found.timed_out[first_failures]}
    on = [kind for kind, of in kinds.items() if of.any() and is_repeated[of].mean() >= least]
    if not on:
        return
    waits_s: dict[int, list[float]] = defaultdict(list)
    gave_up = []
    for first in first_failures[np.any([kinds[kind] for kind in on], axis=0)].tolist():
        row, tries = first, 1
        while (again := following.get(row, -1)) >= 0:
            waits_s[tries].append(attempts.start_s[again] - attempts.waited_s[again] - attempts.end_s[row])
            found.first[again], row, tries = first, again, tries + 1
        gave_up += [tries] * bool(attempts.failed[row] and tries > 1)
    most = int(np.median(gave_up)) if gave_up else max(waits_s) + 1
    policy.retry = {"attempts": most, "backoff": _backoff([np.maximum(waits_s[n], 0.0) for n in range(1, most)])}
    policy.goes_elsewhere = _goes_elsewhere(recording, {row: again for row, again in following.items() if again >= 0})
    is_explained = bool(gave_up) or policy.goes_elsewhere  # Another instance is reason enough for a retry to succeed.
    allowed = most if is_explained else _attempts_needed(most, len(rows), 1.0 - float(is_good.mean()))
    policy.retry["attempts"], policy.observed_attempts = allowed, most
    if any(of.sum() >= 3 and kind not in on for kind, of in kinds.items()):
        policy.retry["on"] = on
    policy.why["retry"] = f"seen in {so_many(len(waits_s[1]), 'call')}"
    if allowed > most:
        policy.why["retry"] += f"; none needed more than {most} attempts, and {allowed} are assumed so that as few fail"
    elif not gave_up:
        policy.why["retry"] += "; more attempts may be allowed"


def _attempts_needed(observed: int, attempts: int, failure_share: float) -> int:
    """Return the limit of attempts to assume where no call gave up, and none needed more than `observed`.

    Simulated attempts fail independently. If that would exhaust the observed limit in several of the recorded calls,
    the limit is raised until less than half a call is expected to fail.
    """
    calls = attempts * (1.0 - failure_share)
    if calls * failure_share**observed < SURPRISING_FAILURES:
        return observed
    limits = range(observed, MOST_ASSUMED_ATTEMPTS)
    return next((limit for limit in limits if calls * failure_share**limit < 0.5), max(observed, MOST_ASSUMED_ATTEMPTS))


def _goes_elsewhere(recording: Recording, following: dict[int, int]) -> bool:
    """Do retries avoid the instance that has just failed?"""
    served = recording.attempts.served[np.array([*following.items()])]
    before, after = recording.visits.instance[served[(served >= 0).all(axis=1)]].T
    is_known = (before >= 0) & (after >= 0)
    count = len(np.unique(after[is_known]))
    return bool(not (before == after)[is_known].any() and is_known.sum() > 10 * max(count, 2))


def _following(recording: Recording, rows: np.ndarray) -> dict[int, int]:
    """For each failed attempt the next one of its visit that began after its end, and follows no other; or -1."""
    attempts, found = recording.attempts, dict[int, int]()
    for _, part in groups(attempts.visit[rows]):
        mine, taken = rows[part].tolist(), set[int]()
        for row in sorted((row for row in mine if attempts.failed[row]), key=lambda row: attempts.end_s[row]):
            later = (
                of
                for of in mine
                if of != row and of not in taken and attempts.start_s[of] >= attempts.end_s[row] - 1e-5
            )
            found[row] = next((of for of in later if attempts.start_s[of] > attempts.start_s[row]), -1)
            taken.add(found[row])
    return found


def _backoff(waits_s: list[np.ndarray]) -> Any:
    """From the waits before the second attempt, the third, and so on. Full jitter is uniform from 0 (cv 0.58), equal
    jitter from half (cv 0.19)."""
    mean_s, cv = float(waits_s[0].mean()), float(waits_s[0].std() / max(waits_s[0].mean(), 1e-9))
    if np.median(waits_s[0]) < NO_WAIT_S:
        return "none"
    factor = round(float(waits_s[1].mean()) / mean_s * 2.0) / 2.0 if waits_s[1:] and len(waits_s[1]) >= 3 else 1.0
    jitter, share = ("full", 0.5) if cv > 0.38 else ("equal", 0.75) if cv > 0.12 else ("none", 1.0)
    if jitter == "none" and factor <= 1.0:
        return time_text(mean_s, 2)
    most = (
        {"max": time_text(mean_s / share * factor ** len(waits_s), 1)}
        if mean_s / share * factor ** len(waits_s) > 1.0
        else {}
    )
    return {
        "initial": time_text(mean_s / share, 2),
        "factor": max(factor if factor % 1 else int(factor), 1),
        **most,
        "jitter": jitter,
    }
