"""Summarize each rollout: whether it completed or was rolled back, and how many requests the new version served."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import dropwhile

import numpy as np

from sim.core.names import fault_of_episode, version_roles
from sim.core.numbers import format_quantity
from sim.engine.observed.impacts import flow_impacts
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.outcomes import FAILED, LATE, UNFINISHED, traffic_outcomes
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.systems.sharding.resharding import COMPLETED, CUT_OVER, STARTED

ENDS = {"rolled_back": "rolled back", "completed": "complete", "superseded": "superseded"}
"""The phrase for each journal event that ends a rollout."""
NOT_FAILED = ("ok", "cancelled")


@dataclass(frozen=True, slots=True)
class ReleaseSummary:
    """The outcome of one entry of `rollouts`, averaged over the runs. Counts exclude the warm-up and health checks."""

    name: str
    end: str
    """How the rollout ended in most runs, or "" if it did not end."""
    runs: int
    """Number of runs in which it ended that way, out of `of` runs in total."""
    of: int
    after_s: float
    """Mean seconds from the release to that end, in those runs."""
    requests: float
    """Number of requests that instances of the new version received."""
    failed: float
    """Number of those requests that failed at the new version."""
    cost: float
    """Number of user requests that failed or were late in the incident of the rollout, beyond the usual number."""

    @property
    def sentence(self) -> str:
        """Return `version 2: rolled back after 60 s; it got 1,590 requests and failed 29 of them`."""
        end = (
            f"{self.end} after {format_quantity(self.after_s, 'time', 2)}"
            if self.end
            else "not complete when the run ended"
        )
        if self.runs < self.of:
            end += f" in {self.runs} of {self.of} runs"
        return "; ".join(text for text in (f"{self.name}: {end}", self._requests_text) if text)

    @property
    def _requests_text(self) -> str:
        text = f"it got {round(self.requests):,} requests"
        if not round(self.failed) and round(self.cost):  # it may have answered them after their callers had timed out
            return text
        return f"{text} and failed {round(self.failed):,} of them"


@dataclass(frozen=True, slots=True)
class _InPlaceSummary(ReleaseSummary):
    """The outcome of a rollout that keeps its instances, so that requests are not counted by version."""

    @property
    def _requests_text(self) -> str:
        return ""


@dataclass(frozen=True, slots=True)
class _ReshardingSummary(ReleaseSummary):
    """The outcome of a rollout that moves data. It has no new version, so `requests` and `failed` are 0."""

    size: str
    cut_overs: float

    @property
    def sentence(self) -> str:
        end = f"moved {self.size} in {format_quantity(self.after_s, 'time', 2)}" if self.end else ""
        end += f" in {self.runs} of {self.of} runs" if 0 < self.runs < self.of else ""
        count = f"{self.cut_overs:,.0f} cut-over{'' if round(self.cut_overs) == 1 else 's'}"
        return f"{self.name}: {end or f'had not moved all of {self.size} when the run ended'}, with {count}"


def _summarize_reshardings(runs: Sequence[Run]) -> Iterator[ReleaseSummary]:
    for _, _, _, name, size in runs[0].logged(STARTED, "rollouts"):
        journals = [
            [line for line in run.journal if line.component == "rollouts" and line.subject == name] for run in runs
        ]
        lengths_s = [own[-1].time_s - own[0].time_s for own in journals if own and own[-1].event == COMPLETED]
        cut_overs = sum(line.event == CUT_OVER for own in journals for line in own) / len(runs)
        end, after_s = (ENDS["completed"], float(np.mean(lengths_s))) if lengths_s else ("", 0.0)
        yield _ReshardingSummary(name, end, len(lengths_s), len(runs), after_s, 0.0, 0.0, 0.0, size, cut_overs)


def release_events(run: Run) -> list[JournalEntry]:
    """Return the events of a run that start rollouts. An event's `subject` is the service, and its `detail` is the
    rollout's name."""
    return run.logged("released", "rollouts")


def summarize_releases(results: Results, variant: str) -> Iterator[ReleaseSummary]:
    """Yield the summary of each rollout, in order of release, and reshardings last."""
    runs = results.of(variant)
    begun = release_events(runs[0])
    released = Counter[str]()
    for at_s, _, _, service, name in begun:
        released[service] += 1
        prefixes = tuple(f"{service}-{role}-" for role in version_roles(released[service]))
        new = next(outline.new for outline in results.models[variant].services if outline.name == service)
        own = {place.name for place in new if place.name.startswith(prefixes)}
        counts = [_request_counts(run, own) for run in runs]
        ends = [_rollout_end(run, service, name) for run in runs]
        found = [end for end, _ in ends]
        usual = max(found, key=found.count)
        after_s = [since_s - at_s for end, since_s in ends if end == usual]
        requests, failed = np.mean(counts, axis=0)
        numbers = float(np.mean(after_s)), float(requests), float(failed), _harmed_requests(results, variant, name)
        yield (ReleaseSummary if own else _InPlaceSummary)(name, usual, len(after_s), len(runs), *numbers)
    yield from _summarize_reshardings(runs)


def _harmed_requests(results: Results, variant: str, release: str) -> float:
    """Return the mean number of failed, late or unfinished requests that the incident of a release added to a run."""
    runs, outline = results.of(variant), results.models[variant]
    impacts = (
        impact
        for run in runs
        for source in outline.sources
        for impact in flow_impacts(traffic_outcomes(run, [source.name]), incidents_of(run, outline))
        if any(part.name == fault_of_episode(release) for part in impact.incident.parts)
    )
    return sum(impact.excess.get(harm, 0.0) for impact in impacts for harm in (FAILED, LATE, UNFINISHED)) / len(runs)


def _rollout_end(run: Run, service: str, name: str) -> tuple[str, float]:
    """Return how a service's rollout ended, and when, in seconds."""
    later = dropwhile(lambda line: (line.event, line.detail) != ("released", name), run.journal)
    for at_s, component, event, subject, _ in later:
        if component == "rollouts" and subject == service and event in ENDS:
            return ENDS[event], at_s
    return "", run.end_s


def _request_counts(run: Run, instances: set[str]) -> tuple[int, int]:
    """Return the number of requests that the instances received, and how many of them failed there."""
    scopes = [scope.cohort for scope in run.scopes if scope.kind == "instance" and scope.name in instances]
    ended = [(outcome, count) for cohort in scopes for outcome, count in cohort.outcomes.items()]
    return sum(cohort.offered for cohort in scopes), sum(count for outcome, count in ended if outcome not in NOT_FAILED)
