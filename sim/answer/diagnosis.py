"""Read the accounting of one variant's runs for `--why`: the harm, its symptom, and the candidates to test."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from statistics import fmean

import numpy as np

from sim.accounting.account import Account
from sim.accounting.holders import declared_time_s
from sim.accounting.registry import Candidate, rank_candidates
from sim.accounting.resource import POSSIBLE, STRUCTURAL
from sim.accounting.shards import merge_shards
from sim.answer.causes.cause import RootCause, find_symptom
from sim.answer.causes.harm import Backlog, Harm, Latency, RuleViolations, find_harm
from sim.answer.findings.queues import QueueSummary, summarize_queues
from sim.answer.findings.trends import deadlock_sentence, find_backlog_growth
from sim.answer.why.chains import Chains
from sim.answer.why.groups import on_chain
from sim.answer.why.simulated import simulated_scenario
from sim.engine.observed.backlog_growth import backlog_by_window
from sim.engine.observed.effects import violations_text
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import CALLS, Run
from sim.experiment import Results
from sim.experiment.selection.resources import all_families
from sim.model import Model
from sim.scenario.loader import Scenario

EXCESSIVE = 8.0
"""Without a latency objective, a delay is excessive from this multiple of the declared time of a request's path. The
slowest 1 % of exponential service times have a median of 5.3 times their mean."""
PLAUSIBLE_FOR_HARM, PLAUSIBLE_FOR_DELAY = (POSSIBLE, 0.5), (STRUCTURAL, 0.85)
"""The score above which a candidate is plausible, and the share of its priority that this score must reach."""
NOT_CONFIRMED = "The cause is not confirmed"


def needs_reruns(results: Results, variant: str, *, thorough: bool = False) -> bool:
    """Return whether a variant has harm whose cause is worth testing and has not been tested. A deadlock needs no
    test."""
    runs, is_growing = results.of(variant), find_backlog_growth(results, variant) is not None
    diagnosis = Diagnosis(results, variant, summarize_queues(results, variant), is_growing)
    if (harm := diagnosis.harm) is None or any(map(deadlock_sentence, runs)):
        return False
    return thorough or (variant not in results.causes and (harm.is_notable or diagnosis.has_excessive_delay))


def harmed_path(results: Results, variant: str) -> tuple[str, ...]:
    """Return the calls along which most harmed requests, or else the slowest, were traced; none if they differ."""
    is_growing = find_backlog_growth(results, variant) is not None
    symptom = Diagnosis(results, variant, summarize_queues(results, variant), is_growing).symptom
    return symptom.chain if symptom else ()


def ranked(account: Account) -> list[Candidate]:
    return merge_shards(account, rank_candidates(account)) if account.runs and account.runs[0].measured_s > 0.0 else []


def _harmed_time(harm: Harm, run: Run, outline: Outline) -> np.ndarray:
    """Return the weight of each window for the holders of resources. A backlog counts while it lasts, not only while it
    grows, since the jobs of a burst hold their consumers after they have arrived."""
    if type(harm) is Backlog and (waiting := backlog_by_window(run, outline, harm.queue)).max(initial=0.0) >= 1.0:
        return waiting
    return harm.by_window(run, outline)


def account_of(results: Results, scenario: Scenario, variant: str, harm: Harm) -> Account:
    outline, runs = results.models[variant], [run for run in results.of(variant) if len(run.windows)]
    traced = [one for run in runs for one in harm.traced(run, outline)]
    by_window = [harm.by_window(run, outline) for run in runs]
    families = partial(all_families, results, variant, runs)
    model, harmed_time = scenario.models[variant], [_harmed_time(harm, run, outline) for run in runs]
    return Account(scenario.forms[variant], model, outline, runs, families, traced, by_window, _harmed_time=harmed_time)


def _path_work_s(model: Model, run: Run, path: Sequence[str]) -> float:
    """Return the least declared time of the endpoints that a traffic class reaches along a path of services."""
    steps = {f"{service.name}.{one.name}": one.steps for service in model.services for one in service.endpoints}
    calls = [scope.call for scope in run.scopes if scope.kind in CALLS]
    reached, total_s = {path[0]}, 0.0
    for service in path[1:]:
        into = [call for call in calls if call.to.service == service and not call.caller.probe]
        reached = {str(call.to) for call in [call for call in into if str(call.caller) in reached] or into}
        total_s += min((declared_time_s(steps.get(name, ())) for name in reached), default=0.0)
    return total_s


@dataclass
class Diagnosis:
    """The harm in a variant's runs, its symptom and its possible causes. Each is computed when it is first needed."""

    results: Results
    variant: str
    queues: Sequence[QueueSummary]
    is_latency_growing: bool = False

    @cached_property
    def harm(self) -> Harm | None:
        outline, runs = self.results.models[self.variant], self.results.of(self.variant)
        return find_harm(outline, runs, self.queues, is_latency_growing=self.is_latency_growing)

    @cached_property
    def symptom(self) -> RootCause | None:
        outline, runs = self.results.models[self.variant], self.results.of(self.variant)
        if isinstance(self.harm, RuleViolations):
            return RootCause(f"There are {violations_text(runs)} per run", (), (), 1.0, True)
        return find_symptom(outline, runs, self.harm) if self.harm else None

    @cached_property
    def scenario(self) -> Scenario | None:
        """The scenario of exactly the system that was run, or None. Saved results hold its text."""
        return simulated_scenario(self.results, self.variant)

    @cached_property
    def _account(self) -> Account | None:
        return account_of(self.results, self.scenario, self.variant, self.harm or Harm()) if self.scenario else None

    @cached_property
    def candidates(self) -> list[Candidate]:
        return ranked(self._account) if self._account else []

    @cached_property
    def chain_resources(self) -> list[Candidate]:
        return on_chain(self._account, self.candidates) if self._account else []

    @cached_property
    def typical(self) -> Run:
        """The first run with about the mean harm, or more. Chains have its times, and reruns repeat it first."""
        outline, runs = self.results.models[self.variant], self.results.of(self.variant)
        amounts = [(self.harm or Harm()).amount(run, outline) for run in runs]
        return next((run for run, amount in zip(runs, amounts, strict=True) if amount >= 0.8 * fmean(amounts)), runs[0])

    @cached_property
    def chains(self) -> Chains:
        assert self._account and self.harm and self.symptom
        return Chains(self._account, self.harm, self.symptom.sentence, self.chain_resources, self.typical)

    @property
    def has_excessive_delay(self) -> bool:
        """Whether the slowest requests take far longer than their work, and a candidate may explain that. Closed-loop
        users are left out, because they saturate a system by design."""
        is_closed = all(source.is_closed for source in self.results.models[self.variant].sources)
        if not isinstance(self.harm, Latency) or is_closed or not self.symptom or not self.scenario:
            return False
        outline, model = self.results.models[self.variant], self.scenario.models[self.variant]
        traced = [one for run in self.results.of(self.variant) for one in self.harm.traced(run, outline)]
        slow = [blame for _, blame in traced]
        excessive = [one for run, one in traced if one.spent_s >= EXCESSIVE * _path_work_s(model, run, one.path)]
        is_common = sum(one.requests for one in excessive) > sum(one.requests for one in slow) / 2
        return is_common and self._has_plausible_candidate

    @property
    def _has_plausible_candidate(self) -> bool:
        """Whether a trigger or a limit that most of the slowest requests met is likely enough to be worth reruns."""
        assert self.symptom
        least_score, least_exposure = PLAUSIBLE_FOR_HARM if self.symptom.is_trouble else PLAUSIBLE_FOR_DELAY
        blames = (blame for run in self.results.of(self.variant) for blame in run.blame)
        may_be_rejected = self.symptom.is_trouble or any(blame.how != "work" for blame in blames)
        return any(
            one.score > least_score and one.score >= least_exposure * one.resource.priority
            for one in self.chain_resources
            if one.mechanism.role not in ("protection", "condition")
            if may_be_rejected or one.resource.waiting_s or not one.resource.rejections
        )

    @property
    def cause(self) -> RootCause | None:
        """Return what reruns have found or, without any, only what was observed."""
        if tested := self.results.causes.get(self.variant):
            return RootCause.from_data(tested)
        return self.symptom and self.observed

    @property
    def observed(self) -> RootCause:
        """Return what happened to the harmed requests. It names no candidate and no culprit, since none is tested."""
        assert self.symptom
        symptom = replace(self.symptom, culprits=())
        if not symptom.is_trouble:
            return symptom
        if not (self._account and self._account.traced):
            return replace(symptom, sentence=f"{symptom.sentence}. {NOT_CONFIRMED}")
        observations = self.chains.tell([])
        return replace(
            symptom,
            sentence=". ".join([*(one.text for one in observations), NOT_CONFIRMED]),
            evidence=NOT_CONFIRMED,
            observations=observations,
            replication=self.typical.replication,
        )
