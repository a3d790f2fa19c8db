"""The cause of failed or slow requests as data, and the symptom that their critical paths show."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from sim.accounting.culprits import Culprit
from sim.accounting.phrases import duration, percent
from sim.accounting.window_counts import TracedRequests
from sim.answer.causes.cause_text import problem_sentence
from sim.answer.causes.harm import Backlog, Harm
from sim.answer.causes.link import LINK, Link
from sim.answer.causes.rerun_results import FIX_SCORECARD, RERUN, FixScorecard, Rerun
from sim.answer.findings.backlog_text import backlog_sentence
from sim.core.shell import quote_argument
from sim.core.stored_names import StoredRecord, stored_names
from sim.core.words import listed
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.display import _PrintsAnswer

if TYPE_CHECKING:
    from sim.accounting.registry import Candidate

DOMINANT_SHARE, DOMINANT_RATIO = 0.5, 2.0
"""The symptom is at a single service if this share of the affected requests leads to it, and this multiple of the next
service's share."""
MIN_NAMED_SHARE = 0.15
"""If there are several such services, those with at least this share are named."""


@dataclass(frozen=True, slots=True)
class Factor:
    """One resource in an explanation. The measurements are those of `sim.accounting.resource.Resource`."""

    mechanism: str
    role: str
    """What reruns have confirmed it to be: `cause`, `trigger`, `amplifier` or `contributor`."""
    name: str
    services: tuple[str, ...]
    text: str
    holder: str = ""
    utilization: float | None = None
    waiting_s: float | None = None
    rejections: float | None = None

    @classmethod
    def from_candidate(cls, candidate: Candidate, role: str) -> Factor:
        (mechanism, name), resource = candidate.identity, candidate.resource
        measured = (resource.utilization, resource.waiting_s, resource.rejections)
        numbers = (None if value is None else float(value) for value in measured)
        facts = [
            f"{percent(resource.utilization)} utilization" if resource.utilization else "",
            f"a wait of {duration(resource.waiting_s)}" if resource.waiting_s else "",
        ]
        text = resource.text or ", ".join(filter(None, [name, *facts]))
        return cls(mechanism, role, name, resource.services, text, resource.holder, *numbers)

    @property
    def sentence(self) -> str:
        """Return the mechanism and what was measured: `Connection pool: db, 98 % utilization`."""
        if self.role == "trigger":
            return f"Trigger: {self.text}"
        if self.role == "contributor":
            return f"Contributing factor ({self.mechanism}): {self.text}"
        label = f"Confirmed amplifier ({self.mechanism})" if self.role == "amplifier" else self.mechanism
        return f"{label[0].upper()}{label[1:]}: {self.text}"


_FACTOR = StoredRecord(
    Factor, stored_names("mechanism role name services text holder utilization waiting_s rejections"), has_tuples=True
)


@dataclass(frozen=True, slots=True)
class Observation:
    """What happened to one group of harmed requests, and the chain that led there."""

    sentence: str
    share: float
    """The group's share of the failed, or of the late requests that were traced."""
    links: tuple[Link, ...]
    replication: int | None = None
    """The run whose log has these events, if the run of the cause has no example of this harm."""

    @property
    def rows(self) -> list[tuple[str, str]]:
        """The time and the text of each link. Times have as many decimals as their distances need, at most three."""
        times_s = {link.time_s for link in self.links if link.time_s is not None}
        digits = 3 if len(times_s) > 1.5 * len({round(time_s, 1) for time_s in times_s}) else 1
        return [("" if one.time_s is None else f"{one.time_s:.{digits}f} s", one.text) for one in self.links]

    @property
    def text(self) -> str:
        """The observation and its chain on one line."""
        chain = "; ".join(f"at {time}, {text}" if time else text for time, text in self.rows)
        return f"{self.sentence}: {chain}" if chain else self.sentence


_OBSERVATION = StoredRecord(
    Observation, stored_names("sentence share links replication"), nested={"links": LINK}, has_tuples=True
)


@dataclass(frozen=True, slots=True)
class Fix:
    """A change of the design, and the harm without and with it, as means over `runs` paired runs."""

    sentence: str
    changes: tuple[str, ...]
    """Overrides of the form `key=value`, or `key:=value` for a mapping that must not be merged."""
    before: float
    after: float
    runs: int
    remedy: str = ""
    """The changes in words: `20 connections to db`."""
    verdict: str = "better"
    """`trade-off` if something that matters gets worse, with or without the fault."""
    price: tuple[str, ...] = ()
    """What gets worse, and the machines that the change adds."""
    names: tuple[str, ...] = ()
    """Its remedies, by their names in the catalogue."""
    gives_up: str = ""
    """What those remedies give up, also if the runs do not show it."""
    scorecard: FixScorecard | None = None
    """The fix as a variant: its `verdict`, `rows`, `remaining` harm, `cost` and `claims`."""

    @property
    def drawbacks(self) -> str:
        parts = [
            f"Price: {'; '.join(self.price)}" if self.price else "",
            self.gives_up and f"It gives up {self.gives_up}",
        ]
        return ". ".join(filter(None, parts))

    @property
    def options(self) -> str:
        """Return the changes as command-line options, quoted for a POSIX shell."""
        return " ".join(f"--change {quote_argument(change)}" for change in self.changes)


_FIX = StoredRecord(
    Fix,
    stored_names("sentence changes before after runs remedy verdict price names gives_up scorecard"),
    nested={"scorecard": FIX_SCORECARD},
    has_tuples=True,
)


@dataclass(frozen=True, slots=True, repr=False)
class RootCause(_PrintsAnswer):
    """The cause of failed or slow requests. Unless it `is_confirmed`, it has only observations and reruns.

    `culprits` holds one service, or several if one fault affects them all. It and `factors` are empty
    without confirmation.
    """

    sentence: str
    culprits: tuple[str, ...]
    chain: tuple[str, ...]
    """The request path: the traffic class, then each service up to the culprit or, without confirmation, to where
    most harmed requests failed or waited. Empty if there is no single such path."""
    share: float
    """The share of the harm that disappeared in reruns. Without confirmation, the share of the harmed requests whose
    critical path ends at the same place."""
    is_trouble: bool
    """False if no request failed or was late; the sentence then only says where the slowest requests spend their
    time."""
    is_confirmed: bool = False
    factors: tuple[Factor, ...] = ()
    fix: Fix | None = None
    reruns: int = 0
    """The number of runs that the search for this cause made."""
    summary: str = ""
    """The observations and the decisive reruns on one line."""
    no_fix: str = ""
    """Why a confirmed cause has no `fix`."""
    observations: tuple[Observation, ...] = ()
    """What happened to each large group of harmed requests, failures first."""
    replication: int = 0
    """The run whose log has the events of the observations."""
    evidence: str = ""
    """What the reruns showed."""
    fixes: tuple[Fix, ...] = ()
    """Up to three alternatives, measured on the same runs. `fix` is the first."""
    fix_table: tuple[tuple[str, ...], ...] = ()
    """Their figures as text: a header, a row for the unchanged system, and one for each of `fixes`."""
    tried: tuple[Rerun, ...] = ()
    """Each rerun: its `changes`, and its `measure` of harm `before` and `after` them."""

    @classmethod
    def from_data(cls, data: Mapping[str, Any]) -> RootCause:
        """Rebuild a cause from the result of `to_data`, or from its JSON."""
        cause = _ROOT_CAUSE.read(data)
        # Old result folders have the likeliest candidate, also if no rerun confirmed it.
        return cause if cause.is_confirmed else replace(cause, culprits=(), factors=())

    def to_data(self) -> dict[str, Any]:
        """Return the cause as plain data, under the names that results folders store."""
        return _ROOT_CAUSE.write(self)


_ROOT_CAUSE = StoredRecord(
    RootCause,
    stored_names(
        "sentence culprits chain share is_trouble is_confirmed factors fix reruns summary no_fix observations "
        "replication evidence fixes fix_table tried"
    ),
    nested={"factors": _FACTOR, "fix": _FIX, "observations": _OBSERVATION, "fixes": _FIX, "tried": RERUN},
    has_tuples=True,
)


def find_symptom(outline: Outline, runs: Sequence[Run], harm: Harm) -> RootCause | None:
    """Return what the critical paths of the harmed requests show, without naming a mechanism."""
    if not (traced := [one for run in runs for one in harm.traced(run, outline)]):
        return None
    if isinstance(harm, Backlog):
        chain = tuple(traced[0].blame.path)
        text = harm.symptom(runs, outline) or backlog_sentence(outline, runs, harm.queue, chain[-1])
        return RootCause(text, chain[-1:], chain, 1.0, True)
    if text := harm.symptom(runs, outline):
        return RootCause(text, (), (), 1.0, True)
    (share, first), *others = culprits = _rank_culprits(outline, traced)
    is_trouble = harm.follows_bad_requests or harm.is_notable
    if share >= DOMINANT_SHARE and (not is_trouble or all(share >= DOMINANT_RATIO * other for other, _ in others)):
        return RootCause(problem_sentence(first), first.service_names, first.chain, share, is_trouble)
    named = [(part, culprit) for part, culprit in culprits[:3] if part >= MIN_NAMED_SHARE]
    places = listed(f"{listed(culprit.service_names)} ({percent(part)})" for part, culprit in named) or "many places"
    services = tuple(service for _, culprit in named for service in culprit.service_names)
    return RootCause(f"Requests fail or lose their time at {places}", services, (), share, True) if is_trouble else None


def _rank_culprits(outline: Outline, followed: Sequence[TracedRequests]) -> list[tuple[float, Culprit]]:
    """Return the ends of the critical paths as (share of requests, culprit) pairs, the largest share first. Services
    that one fault takes down count as one culprit."""
    by_service: dict[str, list[TracedRequests]] = defaultdict(list)
    for traced in followed:
        by_service[traced.blame.path[-1]].append(traced)
    alike: dict[str, list[TracedRequests]] = defaultdict(list)
    for parts in by_service.values():
        alike[Culprit(outline, parts).cause_key] += parts
    total = sum(traced.blame.requests for traced in followed)
    found = [(sum(one.blame.requests for one in parts) / total, Culprit(outline, parts)) for parts in alike.values()]
    return sorted(found, key=lambda item: -item[0])
