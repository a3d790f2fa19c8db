"""Turn a confirmed cause into a lint suspicion, so that lint covers every mechanism of the accounting."""

from dataclasses import replace
from statistics import fmean
from typing import NamedTuple

from sim.accounting.registry import mechanisms
from sim.accounting.resource import Relaxation
from sim.answer.causes.harm import Backlog, Harm, RuleViolations, find_harm
from sim.answer.findings.queues import summarize_queues
from sim.core.overrides import split_override
from sim.experiment.results import Results
from sim.model.forms.scalar import to_inline_yaml
from sim.search.causes.reruns import Simulate
from sim.search.causes.why import prove_cause
from sim.search.linting.figures import AVAILABILITY, TrialMetric
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial
from sim.search.system import LintedSystem

UNEXPLAINED = 0.99
"""The availability below which lint searches for the cause of failures."""
TITLES = {Harm: "Requests fail or are late", Backlog: "Messages pile up", RuleViolations: "Effects violate a rule"}


class Suspect(NamedTuple):
    suspicion: LintSuspicion
    is_saturation: bool
    """Whether the cause is a lack of cores or workers, which the rule `overload` also reports."""


def lint_fix(relaxation: Relaxation) -> LintFix:
    """Return a mechanism's change as the fix of a rule."""
    return LintFix(relaxation.text, {key: to_inline_yaml(value) for key, value in relaxation.changes.items()})


def find_suspect(system: LintedSystem, trial: LintTrial, results: Results, simulate: Simulate) -> Suspect | None:
    """Return the cause of the harm in a trial's results, if reruns confirm one, with its fix if it has any."""
    outline = results.models[system.variant]
    harm = find_harm(outline, results.runs, summarize_queues(results, system.variant))
    if not (harm and harm.is_notable) or (type(harm) is Harm and AVAILABILITY.compute(results.runs) >= UNEXPLAINED):
        return None
    cause = prove_cause(results, system.variant, simulate)
    factors = [one for one in cause.factors if one.role != "trigger"] if cause and cause.is_confirmed else []
    if not cause or not factors:
        return None
    figure = AVAILABILITY
    if type(harm) is not Harm:
        name = harm.label.removeprefix("the ")
        figure = TrialMetric(name, "count", lambda runs: fmean(harm.amount(run, outline) for run in runs), 1.5)
    fixes = []
    if fix := cause.fix:
        fixes.append(LintFix(fix.remedy, {key: value for key, _, value in map(split_override, fix.changes)}))
    factor = factors[0]
    subject = next(iter((*factor.services, *cause.culprits)), "")
    suspicion = LintSuspicion(
        subject,
        title=f"{TITLES.get(type(harm), figure.name.capitalize())} at {subject}",
        why=f"{cause.summary}.",
        place=system.source_location(next(iter(fixes[0].changes)) if fixes else f"services.{subject}"),
        trials=(replace(trial, figure=figure),),
        cures=tuple(fixes),
        weight=1.0,
        rule="proved_cause",
    )
    stations = next((one.stations for one in mechanisms() if one.name == factor.mechanism), ())
    return Suspect(suspicion, not {"cpu", "node", "workers"}.isdisjoint(stations))
