"""The result of the long-run method: an error budget for each traffic class and flow of one variant."""

import math
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

from sim.core.names import FlowName, RegionalUsers
from sim.core.statistics import Estimate
from sim.core.stored_names import StoredRecord, stored_names
from sim.core.words import listed

MONTH_S = 30 * 86400.0
LONG_RUN = "long_run_"
"""What precedes the name of a measure where its long-run value stands beside that of the runs."""
NO_FAULT = "no fault"
DISCONNECTED = "disconnected_share"
SubjectKind = Literal["source", "flow", "done"]
SHARES: dict[str, tuple[SubjectKind, bool]] = {
    "availability": ("source", True),
    "answered_share": ("source", False),
    "errors": ("source", False),
    DISCONNECTED: ("source", False),
    "done": ("done", True),
    "done_share": ("done", False),
}
"""The measures that an error budget gives: the subject that they give a traffic class, and whether late items count."""


class Subject(NamedTuple):
    """The items whose availability is estimated. An empty name stands for all traffic classes together."""

    kind: SubjectKind
    """The requests of a traffic class, the requests or jobs of a flow, or a class's requests with all their work."""
    name: str = ""
    region: str = ""


def subject_named(kind: SubjectKind, reference: str, known: Collection[Subject]) -> Subject | None:
    """Return the subject that a claim names: a traffic class, `CLASS.REGION`, a flow, or with "" all traffic."""
    flows = (one for one in known if one.kind == "flow" and not one.region and FlowName.is_reference(reference))
    meant = (one for one in flows if FlowName.parse(one.name).is_meant_by(reference))
    subject = _with_known_kind(next(meant, None) or Subject(kind, *RegionalUsers.parse(reference)), known)
    return subject if subject in known else None


def _with_known_kind(subject: Subject, known: Collection[Subject]) -> Subject:
    """Without jobs, a request is done with its response."""
    has_no_jobs = subject.kind == "done" and not any(one.kind == "done" for one in known)
    return subject._replace(kind="source") if has_no_jobs else subject


class Cause(NamedTuple):
    """The entries of `failures` and `rollouts` that were active together when requests failed, or had just ended."""

    names: tuple[str, ...] = ()
    """In alphabetical order; empty for the requests that fail without any fault."""
    is_overlap: bool = False
    """Whether the requests failed only because several faults were active at once."""
    has_baseline: bool = False
    """Whether these act at all times or so often that they are not told apart from the failures without a fault."""

    def __str__(self) -> str:
        if self.has_baseline or not self.names:
            return listed([*self.names, NO_FAULT], "or")
        if self.is_overlap and len(self.names) == 1:
            return f"{self.names[0]} (several at once)"
        return " + ".join(self.names)


class EpisodeCost(NamedTuple):
    """The episodes of a cause in a period. Their number times the downtime of each is the cause's downtime."""

    episodes: float
    downtime_per_episode_s: float
    bad_per_episode: float | None
    """The requests or jobs that one episode makes fail or late."""


@dataclass(frozen=True)
class ErrorBudget:
    """The long-run availability of one subject. Shares are of its requests or jobs, with 95 % intervals."""

    availability: Estimate
    """The share of items that succeed within the latency objective. Its `reason` names what widens the interval."""
    errors: Estimate
    """The share of items that fail. Late ones do not count."""
    causes: Mapping[Cause, Estimate]
    """The share of items that each cause makes fail or late, the largest first. They add up to 1 - availability."""
    objective: float | None
    period_s: float
    """The period of the objective; without an objective, 30 days."""
    downtime_period_s: float
    """The period for which downtimes are given: `slo.per`, or else 30 days."""
    missed_periods: Estimate
    """The share of periods that miss the objective."""
    periods: tuple[float, ...] = field(repr=False)
    """The availability in the first periods of the timeline, in order of time."""
    episodes: Mapping[Cause, float] = field(default_factory=dict)
    """How often each cause begins in `downtime_period_s`, if it is a fault, a rollout or an overlap."""
    items: float | None = None
    """The number of requests or jobs in `downtime_period_s`; None if it is unknown, or the items are seconds."""
    without_service: Estimate | None = None
    """For closed-loop users, the share of the time in which they get no service. They send little while they wait, so
    this can be far above the share of bad requests."""

    @property
    def downtime_s(self) -> Estimate:
        """The length of a full outage at the mean load that would fail as many items, in each `downtime_period_s`."""
        return self.as_downtime_s(_complement(self.availability))

    def episode_cost(self, cause: Cause) -> EpisodeCost | None:
        """Return how often a cause begins, and the mean harm of one episode; None if it has no episodes."""
        if not (episodes := self.episodes.get(cause)) or cause not in self.causes:
            return None
        share = self.causes[cause].value / episodes
        return EpisodeCost(episodes, share * self.downtime_period_s, self.items and share * self.items)

    def as_downtime_s(self, share: Estimate) -> Estimate:
        """Convert a share of bad items, such as that of a cause, to seconds in each `downtime_period_s`."""
        value, low, high = (self.downtime_period_s * end for end in (share.value, share.low, share.high))
        return Estimate(value, low, high, share.reason)


@dataclass(frozen=True)
class LongRun:
    """The error budgets of one variant, and the effort behind them."""

    budgets: Mapping[Subject, ErrorBudget]
    timeline_s: float
    """The time for which faults were drawn or replayed."""
    simulations: int
    hold_s: float
    """Longer outages were simulated for this time, and their last failure rate stands for the rest; 0 if none
    was shortened."""
    independent: LongRun | None = None
    """If outages come from a file: the result of independent faults with the same means."""
    answers: Mapping[tuple[str, str], Estimate] = field(default_factory=dict)
    """The further measures that claims ask about, by their name and the claim's subject."""
    cycle_s: float | None = None
    """The time in which scheduled work without `repeat` counts once; None without such work."""

    def budget_of(self, subject: Subject) -> ErrorBudget | None:
        """Return a subject's budget, or None if it has no items."""
        return self.budgets.get(_with_known_kind(subject, self.budgets))

    def estimate_of(self, measure: str, reference: str = "") -> Estimate | None:
        """Return the long-run value of one of `SHARES` or `answers`, or None if there is none.

        `reference` names the subject as a claim does.
        """
        if measure not in SHARES:
            return self.answers.get((measure, reference))
        kind, counts_late = SHARES[measure]
        if (subject := subject_named(kind, reference, self.budgets)) is None:
            return None
        budget = self.budgets[subject]
        if measure in ("errors", DISCONNECTED):
            return budget.errors
        return budget.availability if counts_late else _complement(budget.errors)

    def to_plain_data(self) -> dict[str, Any]:
        """Return it as mappings, lists and numbers, for the manifest of a result folder."""
        return {
            "budgets": [_SUBJECT.write(subject) | _budget_to_plain_data(one) for subject, one in self.budgets.items()],
            "timeline_s": self.timeline_s,
            "simulations": self.simulations,
            "hold_s": self.hold_s,
            "independent": self.independent and self.independent.to_plain_data(),
            "answers": [
                {"measure": measure, "subject": subject, "estimate": _ESTIMATE.write(estimate)}
                for (measure, subject), estimate in self.answers.items()
            ],
            "cycle_s": self.cycle_s,
        }

    @classmethod
    def from_plain_data(cls, data: Mapping[str, Any]) -> LongRun:
        """Undo `to_plain_data`. Raises: KeyError or TypeError for other data."""
        budgets = {_SUBJECT.read(entry): _budget_from_plain_data(entry) for entry in data["budgets"]}
        independent = cls.from_plain_data(data["independent"]) if data["independent"] else None
        answers = {(one["measure"], one["subject"]): _ESTIMATE.read(one["estimate"]) for one in data.get("answers", ())}
        effort = data["timeline_s"], data["simulations"], data["hold_s"]
        return cls(budgets, *effort, independent, answers, data.get("cycle_s"))


def _complement(share: Estimate) -> Estimate:
    return Estimate(1.0 - share.value, 1.0 - share.high, 1.0 - share.low, share.reason)


_ESTIMATE = StoredRecord(Estimate, stored_names("value low high reason"))
_SUBJECT = StoredRecord(Subject, stored_names("kind name region"))
_CAUSE = StoredRecord(Cause, stored_names("names is_overlap has_baseline"), has_tuples=True)
_BUDGET = StoredRecord(
    ErrorBudget,
    stored_names(
        "availability errors missed_periods objective period_s downtime_period_s periods items without_service"
    ),
    nested=dict.fromkeys(["availability", "errors", "missed_periods", "without_service"], _ESTIMATE),
    has_tuples=True,
)


def _budget_to_plain_data(budget: ErrorBudget) -> dict[str, Any]:
    causes = [
        _CAUSE.write(cause) | {"share": _ESTIMATE.write(share), "episodes": budget.episodes.get(cause)}
        for cause, share in budget.causes.items()
    ]
    return _BUDGET.write(budget) | {"causes": causes}


def _budget_from_plain_data(data: Mapping[str, Any]) -> ErrorBudget:
    causes = {_CAUSE.read(one): _ESTIMATE.read(one["share"]) for one in data["causes"]}
    episodes = {_CAUSE.read(one): one["episodes"] for one in data["causes"] if one.get("episodes")}
    return _BUDGET.read(data, causes=causes, episodes=episodes)


def independent_difference(other: Estimate, base: Estimate, factor: float = 1.0) -> Estimate:
    """Return `other` - `factor` · `base`, as if they were independent. The intervals may be asymmetric.

    This is the method of variance estimates recovery. Variants share their timeline, so it errs on the wide side.
    """
    value = other.value - factor * base.value
    below = math.hypot(other.value - other.low, factor * (base.high - base.value))
    above = math.hypot(other.high - other.value, factor * (base.value - base.low))
    return Estimate(value, value - below, value + above)
