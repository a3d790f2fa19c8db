"""Write the chain of each large group of harmed requests: what happened to it, and the events that were logged."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.accounting.account import Account
from sim.accounting.culprits import CUT_OFF
from sim.accounting.registry import Candidate
from sim.accounting.resource import Resource
from sim.answer.causes.cause import Observation
from sim.answer.causes.cause_text import problem_sentence
from sim.answer.causes.failures import failed_jobs
from sim.answer.causes.harm import Backlog, Harm, Latency, RuleViolations
from sim.answer.causes.link import Link
from sim.answer.why.event_kinds import OF_ROUTING
from sim.answer.why.event_log import CausalLog
from sim.answer.why.event_selection import EventSelection
from sim.answer.why.groups import PHRASES, Group, group_requests, large_groups
from sim.answer.why.violations import first_timeline
from sim.engine.observed.effects import RULE_VIOLATION
from sim.engine.observed.killed_jobs import KILLED_JOBS
from sim.engine.observed.run import Run

DATA_EVENTS = {"lost_writes": "lost_writes", "stale_read_share": "stale_hit", "invariants": "stale"}
"""The event that serves as the example of each harm to data."""
DATA_PHRASES = {
    "lost_writes": "Writes were acknowledged, and then lost",
    "stale_read_share": "Reads missed a write that had been acknowledged",
    RULE_VIOLATION: "Requests violated a rule for their effects",
    "invariants": "An invariant was violated",
}
OUTCOMES_OF_SYMPTOM = {"shed": ["shed"], "barred": ["barred"], "fails": ["error"], "dead": ["refused", "reset"]}
"""The keys of `Resource.failures` for each symptom that several mechanisms can cause."""
SAME_INCIDENT_S = 10.0
MANY_FAILED = 0.1
"""The share of a queue's deliveries that must fail before `Why` mentions them for its backlog."""
PERSISTS = 0.7
"""A group is not due to the triggers if this share of it remains in a rerun without them."""


@dataclass
class Chains:
    """The chains of one harm, with the times of one run. `candidates` are the resources that lie on them."""

    account: Account
    harm: Harm
    symptom: str
    candidates: Sequence[Candidate]
    run: Run

    @cached_property
    def groups(self) -> list[Group]:
        groups = large_groups(group_requests(self.account))
        return groups if type(self.harm) in (Harm, Latency) else groups[:1]

    def tell(self, causes: Sequence[Candidate], calm: Run | None = None) -> tuple[Observation, ...]:
        """Return the observations. `causes` are triggers and resources; `calm` is the same run without the triggers."""
        triggers = [one for one in causes if one.mechanism.role == "trigger"]
        told, found = set[tuple[float | None, str]](), []
        log = CausalLog(self.run, self.account.model, self.account.outline, [one.resource.name for one in triggers])
        unrelated = {
            (line.time_s, line.event, line.subject)
            for line in (calm.journal if calm else ())
            if line.event not in OF_ROUTING
        }
        for group in self.groups:
            own = [] if calm and self._persists(group, calm) else triggers
            links = self._events(EventSelection(log, self.account.form), group, own)
            links = [one for one in links if not own or (one.time_s, one.event, one.subject) not in unrelated]
            links += self._measurements(group, causes)
            sentence, new = self._sentence(group), tuple(_untold(links, told))
            is_repeated = any(link.time_s is not None and link not in new for link in links)
            found.append(Observation(sentence + (", after the events above" if is_repeated else ""), group.share, new))
        return tuple(found)

    def _sentence(self, group: Group) -> str:
        if type(self.harm) in (Harm, Latency):
            return group.sentence()
        return DATA_PHRASES.get(group.how, self.symptom) + self._failed_deliveries()

    def _failed_deliveries(self) -> str:
        """Return the clause on why a queue's jobs fail, or "" if few do."""
        if not isinstance(self.harm, Backlog):
            return ""
        reasons, deliveries = failed_jobs(self.account.runs, self.account.outline, self.harm.queue)
        failed, is_dropping = sum(reason.count for reason in reasons), type(self.harm) is not Backlog
        if not failed or not (is_dropping or failed >= MANY_FAILED * deliveries):
            return ""
        return f"; failed deliveries ({failed:,} of {deliveries:,}): {reasons[0].sentence}"

    def _persists(self, group: Group, calm: Run) -> bool:
        def size(run: Run) -> float:
            alike = (one for one in run.blame if (one.harm, one.outcome or one.how) == (group.harm, group.how))
            return sum(one.requests for one in alike if one.path[-1] in group.places)

        return type(self.harm) is Harm and size(calm) > PERSISTS * size(self.run)

    def _events(self, selection: EventSelection, group: Group, triggers: Sequence[Candidate]) -> list[Link]:
        alike = (one for one in self.groups if one.places == group.places and self._overlap(one, group))
        blames = [blame for one in alike for run, blame in one.traced if run is self.run]
        spans_s = sorted(
            (at_s, at_s + blame.spent_s)
            for blame in blames
            for at_s in blame.times_s or np.linspace(blame.first_s, blame.last_s, 20).tolist()
        )
        names = [one.resource.name for one in triggers]
        links = selection.of_data(DATA_EVENTS[group.how]) if group.how in DATA_EVENTS else []
        if spans_s and not links:
            links = selection.of_requests(
                group.paths, spans_s, names, is_unreachable=group.is_unreachable, instance=group.subject
            )
            links = [one for one in links if group.how in (*PHRASES, KILLED_JOBS) or one.event == "fault"]
        if isinstance(self.harm, RuleViolations) and (timeline := first_timeline([self.run])):
            links += timeline.links
        logged = (*self.account.form.failures, *self.account.form.rollouts, "chaos")
        return [
            *(Link(one.resource.event or one.resource.text) for one in triggers if one.resource.name not in logged),
            *links,
        ]

    def _overlap(self, *groups: Group) -> bool:
        """Return whether groups belong to one incident."""
        times_s = [
            [at_s for run, one in group.traced if run is self.run for at_s in (one.first_s, one.last_s)]
            for group in groups
        ]
        return all(times_s) and max(map(min, times_s)) - min(map(max, times_s)) <= SAME_INCIDENT_S

    def _measurements(self, group: Group, causes: Sequence[Candidate]) -> Iterator[Link]:
        """Yield the counted failures of a group's connections, and who held the resources among `causes`."""
        if group.how in (*CUT_OFF, "line") and group.culprit.counted.connection_failure_cause(group.places[0]):
            yield Link("c" + problem_sentence(group.culprit)[1:])
        tested = {one.identity for one in causes if one.mechanism.role != "trigger"}
        for candidate in self.candidates:  # `causes` may have the figures of a rerun
            mechanism, resource = candidate.mechanism, candidate.resource
            text = "; ".join(filter(None, [resource.text, _failure_phrase(resource, group)]))
            if text and candidate.identity in tested and group.is_explained_by(self.account, candidate):
                label = "" if mechanism.is_built_in else f"{mechanism.name[0].upper()}{mechanism.name[1:]}: "
                yield Link(label + text, subject=mechanism.name)


def _failure_phrase(resource: Resource, group: Group) -> str:
    """Return a plugin's wording of how a group's requests failed at its resource, or ""."""
    service = group.places[0]
    for outcome in OUTCOMES_OF_SYMPTOM.get(group.how, ()):
        for_all = resource.failures.get(outcome) if service in resource.services else None
        if phrase := resource.failures.get(f"{outcome} in {service}", for_all):
            return f"failed: {phrase.replace('{}', service)}"
    return ""


def _untold(links: Sequence[Link], told: set[tuple[float | None, str]]) -> Iterator[Link]:
    """Yield the links whose time and text `told` lacks, and add these to it."""
    for link in links:
        if (link.time_s, link.text) not in told:
            told.add((link.time_s, link.text))
            yield link
