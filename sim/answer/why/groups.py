"""Group the harmed requests by where and how they ended or waited, and say which resources lie on their chain."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from sim.accounting.account import Account
from sim.accounting.culprits import Culprit
from sim.accounting.phrases import duration, names, percent
from sim.accounting.registry import Candidate
from sim.accounting.window_counts import TracedRequests
from sim.answer.causes.cause_text import culprit_name
from sim.core.numbers import ROUNDING
from sim.engine.observed.outline import Outline
from sim.model.reasons import Reasons, identities, merged, reasons_phrase
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.systems.sharding.router import maps_by_shard

LARGE, MIN_FAILED, MOST_GROUPS = 0.15, 0.02, 3
"""A group is large from this share of the failed requests, or of all harmed ones. Failures need this share of all."""
SMALL_SAMPLE = 12
"""With fewer traced requests than this, a group is given as a count and not as a share."""
UNREACHABLE = ("unavailable", "dead", "silent")
SIMILAR_TIMES = 1.5
"""Times within this factor are stated as one."""
PHRASES = {
    "unavailable": "found no instance of {service}",
    "dead": "were refused or cut off by {service}",
    "silent": "got no response from {service}",
    "way": "spent {time} in the network or waiting for a connection to {service}",
    "line": "waited {time} for their turn to call {service}",
    "barred": "were stopped by a call policy before they reached {service}",
    "fails": "got an error from {service}",
    "shed": "were rejected by {service}",
    "queue": "waited {time} in the queue of {service}",
    "work": "spent {time} in {service} itself",
}
STANDING = {
    **dict.fromkeys(["network latency", "geographic distance", "cross-zone routing", "TCP window"], ("way",)),
    "call bandwidth": ("way", "work", "queue"),
    **dict.fromkeys(["sequential calls", "distant leader", "heavy-tailed service time"], ("way", "work")),
    **dict.fromkeys(["service time", "varying machine speed", "store concurrency", "cache misses"], ("work", "queue")),
    "no redundancy": ("dead", "silent", "work", "queue"),
}
"""Properties that a system has on a healthy day too. After a fault, each explains only these symptoms."""
_Symptom = tuple[str, str, str, object]
"""The harm of some requests, how they ended, where they queued, and their reasons."""


@dataclass
class Group:
    """Harmed requests with the same symptom at one service, or at the services that one fault has struck."""

    outline: Outline
    traced: Sequence[TracedRequests]
    harm: str
    """`failed`, `late`, or "" if that is not known."""
    how: str
    share: float
    """Its share of the requests with that harm."""
    weight: float
    """Its share of all harmed requests."""
    sample: int
    """The number of requests with that harm that were traced."""
    owners: Mapping[str, str] = field(default_factory=dict)
    """The sharded service or store of each shard."""
    is_partial: bool = False
    """Whether another group met the same queue, and is described by the requests ahead of it."""

    @cached_property
    def paths(self) -> list[tuple[str, ...]]:
        """The paths of its requests, the most common first."""
        ranked = sorted(self.traced, key=lambda one: -one.blame.requests)
        return list(dict.fromkeys(tuple(one.blame.path) for one in ranked))

    @cached_property
    def places(self) -> list[str]:
        return list(dict.fromkeys(path[-1] for path in self.paths))

    @property
    def subject(self) -> str:
        """Where its requests ended: some services, or one instance if the others were healthy."""
        if len(self.places) > 1:
            return names(self.owners.get(one, one) for one in self.places)
        return culprit_name(self.culprit)

    @property
    def is_unreachable(self) -> bool:
        """Whether its requests found no live server. Time in the network counts if its one instance was down."""
        fault = self.culprit.active_fault if self.how == "way" and self.subject not in self.places else None
        return self.how in UNREACHABLE or bool(fault and fault.takes_down and len(self.places) <= 1)

    @property
    def queued_at(self) -> str:
        return self.traced[0].blame.queued_at

    @cached_property
    def culprit(self) -> Culprit:
        return Culprit(self.outline, self.traced)

    @cached_property
    def reasons(self) -> Reasons:
        """Why its requests failed there; empty if they only lost time, or if the symptom says it all."""
        return merged(reason for one in self.traced for reason in one.blame.reasons)

    @property
    def _has_transactions(self) -> bool:
        endpoint = f"{self.places[0]}.{TRANSACTION_ENDPOINT}"
        return ("endpoint", endpoint) in self.traced[0].run.scope_of

    def _time_text(self) -> str:
        """Return the time that most requests lost or, if that differs between runs or large parts, its range."""
        first = self.culprit.first
        large = (one.blame for one in self.traced if one.blame.requests >= LARGE * first.requests)
        times_s = [float(f"{one.spent_s:.2g}") for one in (first, *large) if one.timed_out or not first.timed_out]
        low_s, high_s = min(times_s), max(times_s)
        if high_s > SIMILAR_TIMES * low_s:
            return f"{duration(low_s)} to {duration(high_s)}"
        return duration(times_s[0] if first.timed_out else first.spent_s)

    def sentence(self) -> str:
        """Return `92 % of the failed requests found no instance of stock (called by web)`."""
        first, callers = self.culprit.first, [path[-2] for path in self.paths if len(path) > 2]
        phrase, service = PHRASES[self.how], self.subject
        if self.how == "work" and self.outline.service(self.places[0]).carries:  # perhaps while it had no leader
            phrase, service = "waited {time} for {service} to accept their message", self.places[0]
        elif self.how == "work" and self._has_transactions:  # their spans include the client's own steps
            phrase = "spent {time} in {service} or in a transaction on it"
        time = self._time_text()
        text = reasons_phrase(self.reasons, service) or phrase.format(service=service, time=time)
        text += " until a timeout" if first.timed_out >= 0.5 and "{time}" in PHRASES[self.how] else ""
        if self.harm != "failed" and not self.queued_at and "{time}" not in PHRASES[self.how]:
            text = f"lost their time to calls that {text}"
        if self.queued_at:
            text = f"found no free worker in {self.queued_at}, behind requests that {text}"
        elif callers:
            text += f" (called by {names(callers)})"
        noun = self.harm or ("failed or late" if first.is_bad else "slowest")
        if self.sample < SMALL_SAMPLE:
            return f"{sum(one.blame.followed for one in self.traced)} of {self.sample} traced {noun} requests {text}"
        share = min(self.share, 0.99) if self.share < 1.0 - ROUNDING else 1.0  # a sample supports no further digits
        return f"{'At least ' if self.is_partial else ''}{percent(share)} of the {noun} requests {text}"

    def is_explained_by(self, account: Account, candidate: Candidate) -> bool:
        """Return whether these requests, or those ahead of them, met a resource in a way that fits their symptom."""
        if candidate.mechanism.role == "trigger" or self.how not in PHRASES:
            return True
        if account.has_harmful_fault and self.how not in STANDING.get(candidate.mechanism.name, PHRASES):
            return False
        near = {name for path in self.paths for name in path}.union(*map(account.downstream, self.places))
        near |= {self.owners.get(name, name) for name in near}
        return not candidate.resource.services or not near.isdisjoint(candidate.resource.services)


def group_requests(account: Account) -> list[Group]:
    """Return all groups: failures first, and then by size."""
    outline, traced = account.outline, account.traced
    owners = {shard: shard_map.name for shard, shard_map in maps_by_shard(account.model).items()}
    by_place, totals = defaultdict(list), defaultdict[str, float](float)
    for one in traced:
        blame = one.blame
        symptom = blame.harm, blame.outcome or blame.how, blame.queued_at, identities(blame.reasons)
        by_place[symptom, blame.path[-1]].append(one)
        totals[blame.harm] += blame.requests
    alike: dict[tuple[_Symptom, str], list[TracedRequests]] = defaultdict(list)
    for (symptom, _), parts in by_place.items():
        cause = Culprit(outline, parts).cause_key
        alike[symptom, owners.get(cause, cause)] += parts
    groups, followed_queues = [], {(one.blame.harm, one.blame.queued_at) for one in traced}
    for ((harm, how, _, _), _), parts in alike.items():
        count = sum(one.blame.requests for one in parts)
        shares = count / (totals[harm] or 1), count / (sum(totals.values()) or 1)
        sample = sum(one.blame.followed for one in traced if one.blame.harm == harm)
        is_partial = how in ("shed", "queue") and (harm, parts[0].blame.path[-1]) in followed_queues
        groups.append(Group(outline, parts, harm, how, *shares, sample, owners, is_partial))
    return sorted(groups, key=lambda group: (group.harm != "failed", -group.weight))


def large_groups(groups: Sequence[Group]) -> list[Group]:
    """Return the groups to explain. The largest is always one of them."""
    failed = [one for one in groups if one.harm == "failed" and one.share >= LARGE and one.weight >= MIN_FAILED]
    ranked = sorted(groups, key=lambda group: -group.weight)
    wanted = dict.fromkeys(map(id, [*ranked[:1], *failed, *(one for one in ranked if one.weight >= LARGE)]))
    return [group for group in groups if id(group) in list(wanted)[:MOST_GROUPS]]


def on_chain(account: Account, candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the candidates that lie on the chain of some harmed requests. No other is tested, or called a cause."""
    groups = group_requests(account)
    groups = [one for one in groups if one.weight >= MIN_FAILED] or groups
    return [one for one in candidates if any(group.is_explained_by(account, one) for group in groups)]
