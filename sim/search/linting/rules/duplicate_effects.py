"""The lint rule for effects that a retry, a hedge or a redelivery can repeat."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from sim.accounting.idempotency import key_relaxation
from sim.core.names import Endpoint
from sim.core.units import ascii_duration
from sim.core.words import listed
from sim.engine.observed.effects import effect_totals
from sim.engine.observed.run import Run
from sim.model.forms.scalar import to_inline_yaml
from sim.model.steps.effects.effect import Effect
from sim.model.steps.effects.outbox import Relay
from sim.model.steps.effects.reach import transaction_store
from sim.model.steps.step import Step
from sim.search.disturbances import Disturbance, instance_targets
from sim.search.linting.figures import TrialMetric
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.steps import step_loads
from sim.search.linting.trials import baseline_changes, disturbance_trial, unmodified_scenario_trial
from sim.search.system import LintedCall, LintedSystem

LENGTH_S, UP_S = 90.0, 5.0


@rule
def duplicate_effects(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag effects that must happen at most once, that can be attempted again, and that have no safe key."""
    once = system.model.effects.at_most_once if system.model.effects else ()
    uses = [use for use in step_loads(system, Effect) if use.step.name in once]
    for service in dict.fromkeys(use.service for use in uses):
        effects = list(dict.fromkeys(use.step.name for use in uses if use.service == service))
        endpoints = {Endpoint.parse(use.endpoint.name) for use in uses if use.service == service}
        fix = key_relaxation(system.yaml_tree, system.form.stores, service, effects)
        if not fix.changes or not (repeats := dict(_repetitions(system, service, endpoints))):
            continue
        figure = TrialMetric(f"duplicates of {listed(effects)}", "count", partial(_mean_duplicates, effects), 1.5)
        trials = (unmodified_scenario_trial(system), *list(repeats.values())[:3])
        yield LintSuspicion(
            service,
            f"{service} can record {listed(effects)} twice for one request",
            f"It has no idempotency key that commits with the effect, and {listed(list(repeats)[:3])}.",
            system.source_location(next(iter(fix.changes))),
            tuple(replace(trial, figure=figure) for trial in trials),
            (LintFix(fix.text, {key: to_inline_yaml(value) for key, value in fix.changes.items()}),),
            system.dependent_request_share(service),
        )


def _mean_duplicates(effects: Sequence[str], runs: Sequence[Run]) -> float:
    return sum(total.duplicates for name, total in effect_totals(runs).items() if name in effects) / len(runs)


def _repetitions(system: LintedSystem, service: str, endpoints: set[Endpoint]) -> Iterator[tuple[str, LintTrial]]:
    """Yield each way in which work at these endpoints is repeated, with the trial that provokes it."""
    relays = {Endpoint.parse(use.endpoint.name) for use in step_loads(system, Relay)}
    commits = {(transaction_store(use.step), "write") for use in step_loads(system, Step) if use.service == service}
    for call in system.edges:
        is_commit = Endpoint(call.caller, call.handler) in endpoints and call.to in commits
        if not is_commit and endpoints.isdisjoint(system.endpoints_behind(call.to)):
            continue
        if call.to in relays:
            yield f"the relay {call.to} repeats rows after a crash", _crashes(system, call.callee)
        elif not call.is_source and system.services[call.caller].broker:
            yield f"{call.caller} redelivers messages to {call.callee}", _crashes(system, call.callee)
        elif call.policy.filters.get("hedge"):
            yield f"{call.caller} hedges its calls to {call.callee}", _stall(system, call)
        elif call.attempts > 1:
            times_out = system.attempts_after_timeouts(call) > 1
            trial = _stall(system, call) if times_out else _crashes(system, call.callee)
            yield f"{call.caller} retries its calls to {call.callee}", trial


def _stall(system: LintedSystem, call: LintedCall) -> LintTrial:
    stall = Disturbance("stall", call.callee, min(max(2.0 * (call.policy.attempt_limit_s or 0.0), 2.0), 45.0))
    return disturbance_trial(system, stall, Urgency.ROUTINE, length_s=LENGTH_S)


def _crashes(system: LintedSystem, service: str) -> LintTrial:
    """Return a trial with many crashes, since one rarely falls between an effect and its acknowledgement."""
    instance = system.services[service].instances[0].name
    fault = (
        f"{{trial: {{crash: {instance_targets([instance])}, mtbf: exponential({ascii_duration(UP_S)}), mttr: 500ms}}}}"
    )
    text = f"{instance} crashes about every {UP_S:g} s"
    return LintTrial(text, baseline_changes(system) | {"failures": fault}, Urgency.ROUTINE)
