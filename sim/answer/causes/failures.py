"""Classify failed requests: their reason, and the service at which it arose."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.answer.causes.failure_counts import FailureCounter, Origin
from sim.core.names import BacklogName, CallerName
from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.model.reasons import OUTCOME_PHRASES, Reasons, identities, is_only, merged, reasons_phrase

WORDS = OUTCOME_PHRASES
MOSTLY, NEARLY_ALL = 0.5, 0.95
MIN_SHARE = 0.01
"""Causes with less than this share of the failures are omitted."""
MIN_REPORTED_SHARE = 0.1
"""Smallest share of the failures for which a cause is reported."""
MAX_NAMES = 3


@dataclass(frozen=True, slots=True)
class FailureReason:
    """The requests that failed with one outcome (`ended`), counted by the service that did not respond (`at`)."""

    ended: str
    at: Mapping[str, int]
    """Number of requests by service, summed over all runs; the name is empty if the service is unknown."""
    phrase: str = ""
    """The wording of their reason, in place of that of their outcome in `WORDS`."""
    reason: str = ""
    """The kind of reason, such as `lock_timeout`, or alternatives joined by ` or `. It is empty if the outcome says it
    all, as for a timeout."""

    @property
    def count(self) -> int:
        return sum(self.at.values())

    @property
    def sentence(self) -> str:
        """Return `1,204 timed out waiting for db`."""
        return f"{self.count:,} {self._predicate}"

    @property
    def _predicate(self) -> str:
        services = [name for name, count in self.at.items() if name and count >= MIN_SHARE * self.count]
        where = listed(truncate_names(services, MAX_NAMES)) or "a service"
        return (self.phrase or WORDS[self.ended]).format(where)


@dataclass(frozen=True, slots=True)
class FailureSummary:
    """The failed and late requests of all traffic, summed over all runs."""

    offered: int
    late: int
    reasons: tuple[FailureReason, ...]
    runs: int = 1

    @property
    def failed_count(self) -> int:
        return sum(reason.count for reason in self.reasons)

    @property
    def sentence(self) -> str:
        """Return `0.13 %: 520 timed out waiting for api; 2.4 % more were late`, or ""."""
        parts = []
        if self.failed_count:
            share = format_quantity(self.failed_count / self.offered, "share", 2)
            reported = [
                reason.sentence for reason in self.reasons if reason.count >= MIN_REPORTED_SHARE * self.failed_count
            ]
            parts.append(f"{share}: {', '.join(reported)}" + (f" (total of {self.runs} runs)" if self.runs > 1 else ""))
        if self.late > MIN_SHARE * self.failed_count:
            share = format_quantity(self.late / self.offered, "share", 2)
            parts.append(f"{share} more were late" if self.failed_count else f"{share} of the requests")
        return "; ".join(parts)


def summarize_failures(results: Results, variant: str) -> FailureSummary:
    """Count the failed and late requests."""
    runs = results.of(variant)
    sources = [scope for run in runs for scope in run.scopes if scope.kind == "source"]
    offered = sum(scope.intended_request_count for scope in sources)
    late = sum(scope.cohort.outcomes.get("ok", 0) - scope.cohort.good for scope in sources)
    origins = sum((FailureCounter(run, results.models[variant]).of_requests() for run in runs), Counter[Origin]())
    found = _by_reason(origins)
    return FailureSummary(offered, late, tuple(found), len(runs))


def _by_reason(origins: Counter[Origin]) -> list[FailureReason]:
    """Return the failures that have the same outcome and reasons together, the most frequent first."""
    alike = defaultdict[tuple[str, object], list[tuple[Origin, int]]](list)
    for origin, count in origins.most_common():
        alike[origin.ended, identities(origin.reasons)].append((origin, count))
    found = []
    for (ended, _), parts in alike.items():
        services = Counter[str]()
        for origin, count in parts:
            services[origin.service] += count
        reasons = merged(reason for origin, _ in parts for reason in origin.reasons)
        kinds = " or ".join(reason.kind for reason in reasons)
        found.append(FailureReason(ended, dict(services), _template(ended, reasons), kinds))
    return sorted(found, key=lambda reason: -reason.count)


def _template(ended: str, reasons: Reasons) -> str:
    """Return the phrase of some reasons with `{0}` for the service, or "" if `WORDS` says as much."""
    if is_only(reasons, "declared", "crashed"):
        return ""
    # The phrase may quote the user's text, whose braces must survive `str.format`. That text has no control characters.
    text = reasons_phrase(reasons, "\0", "refused after" if ended == "refused" else "cut off when")
    return text.removeprefix("were ").replace("{", "{{").replace("}", "}}").replace("\0", "{0}")


def failed_jobs(runs: Sequence[Run], outline: Outline, queue: str) -> tuple[list[FailureReason], int]:
    """Return why the deliveries of a queue's jobs failed, and the number of all its deliveries."""
    source, consumers = BacklogName.parse(queue).queue, {one.name for one in outline.consumers_of(queue)}
    origins, offered = Counter[Origin](), 0
    for run in runs:
        calls = (one for one in run.scopes if one.kind == "call" and one.call.to.service in consumers)
        deliveries = [one for one in calls if one.call.caller == CallerName(*source)]
        origins += FailureCounter(run, outline).of_calls(deliveries)
        offered += sum(one.cohort.offered for one in deliveries)
    return _by_reason(origins), offered
