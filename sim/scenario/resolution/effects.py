"""Check a scenario's effects, outboxes and rules, and prepare its stores for the commits that they get."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from sim.kernel.state.effect_tables import MAX_EFFECTS
from sim.model import Endpoint, Service, Source
from sim.model.effect_rules import EffectRules
from sim.model.forms.base import unknown
from sim.model.steps.by_region import RelayPerRegion
from sim.model.steps.cpu import Cpu
from sim.model.steps.effects.base import EffectStep
from sim.model.steps.effects.coordination import TwoPhaseCommit
from sim.model.steps.effects.effect import Effect, Undo
from sim.model.steps.effects.outbox import Outbox, Relay
from sim.model.steps.effects.reach import Handlers, expected_steps, handlers_of, reachable_steps, transaction_store
from sim.model.steps.effects.transactions import ApplyCommit
from sim.model.steps.process import RunProcess
from sim.model.steps.step import EndpointName, Step, walk_steps
from sim.model.steps.transaction import Transaction
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of
from sim.systems.sharding.steps import RelayPerShard

RELAYS = Relay, RelayPerShard, RelayPerRegion


def resolve_effects(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> EffectRules | None:
    """Return the rules, or None if the scenario uses no effects. Without rules, no effect may happen twice."""
    handlers = handlers_of(services)
    steps = [step for body in handlers.values() for step in walk_steps(body) if isinstance(step, EffectStep)]
    if len(findings) or (not steps and form.effects is None):
        return None
    names = _effect_names(steps)
    if len(names) > MAX_EFFECTS:
        findings.add(form, ("services",), f"got {len(names)} different effects; must be at most {MAX_EFFECTS}")
    for (service, endpoint), body in handlers.items():
        for text in _step_errors(form, body, handlers, names):
            findings.add(form, ("services", service, "endpoints", endpoint), text)
    reachable, expected = {}, {}
    for source in sources:
        for target in ((target.service, target.endpoint) for target in source.targets):
            reachable[".".join(target)] = _effect_names(reachable_steps(handlers[target], handlers))
            expected[".".join(target)] = _expected_effects(handlers[target], handlers)
            if _relayed_stores(target, handlers):
                findings.add(form, ("traffic", source.name, "to"), _called_relay(target))
    if (rules := form.effects) is None:
        return EffectRules(names, names, (), (), None, expected)
    for key in ("at_most_once", "at_least_once", "exactly_once", "all_or_none"):
        groups = rules.all_or_none if key == "all_or_none" else [getattr(rules, key)]
        for group in groups:
            _check_rule(
                group,
                names,
                list(map(set, reachable.values())),
                key == "all_or_none",
                partial(findings.add, rules, (key,)),
            )
    if not names and not len(findings):
        findings.add(form, ("effects",), "no step records an effect; add a step such as {effect: charge}, or remove it")
    once = rules.exactly_once
    return EffectRules(
        names, (*rules.at_most_once, *once), (*rules.at_least_once, *once), rules.all_or_none, rules.within, expected
    )


def effects_in_rules(form: ScenarioForm) -> tuple[str, ...]:
    if (rules := form.effects) is None:
        return ()
    groups = rules.at_most_once, rules.at_least_once, rules.exactly_once, *rules.all_or_none
    return tuple(dict.fromkeys(name for group in groups for name in group))


def _effect_names(steps: Iterable[Step]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(step.name for step in steps if isinstance(step, Effect)))


def _expected_effects(steps: Sequence[Step], handlers: Handlers) -> tuple[str, ...]:
    """Return the effects to which the rules hold a request: not those of the jobs that it never publishes."""
    expected = list(expected_steps(steps, handlers))
    possible = _effect_names(reachable_steps(steps, handlers))
    if any(isinstance(step, RunProcess) for step in expected):
        return possible
    return tuple(name for name in possible if Effect(name) in expected)


def _check_rule(
    group: Sequence[str],
    names: Sequence[str],
    reached: Sequence[set[str]],
    is_joint: bool,
    report: Callable[[str], object],
) -> None:
    """Report a rule that no request could violate."""
    for name in group:
        if name not in names:
            report(unknown("effect", name, names, f"add the step {{effect: {name}}} to a service"))
        elif not any(name in effects for effects in reached):
            report(f"got {name}, but no traffic reaches the step that records it; call that endpoint, or remove it")
        elif is_joint and not any(name in effects and len(effects.intersection(group)) > 1 for effects in reached):
            report(f"got {name}, but no request that has it can have the others; rules apply within one request")
        else:
            continue
        return


def _relayed_stores(endpoint: EndpointName, handlers: Handlers) -> list[str]:
    """Return the database, or the shards, whose outbox an endpoint relays; none if it is no relay."""
    return [step.store for step in walk_steps(handlers[endpoint]) if isinstance(step, Relay)]


def _called_relay(endpoint: EndpointName) -> str:
    name = ".".join(endpoint)
    return f"{name} is a relay, which takes no calls; write {{outbox: {name}}} in a transaction"


def _step_errors(
    form: ScenarioForm,
    steps: Sequence[Step],
    handlers: Handlers,
    names: Sequence[str],
    store: str | None = None,
    *,
    is_top: bool = True,
) -> Iterator[str]:
    """Yield the errors of steps that run in a transaction of `store`, or in none."""
    for step in steps:
        if isinstance(step, Undo) and step.name not in names:
            yield f"undo: {unknown('effect', step.name, names, f'add the step {{effect: {step.name}}} to a service')}"
        elif isinstance(step, RELAYS) and not (is_top and all(isinstance(other, RELAYS) for other in steps)):
            yield "a relay must be the only step of its endpoint; put the other steps inside it"
        elif isinstance(step, TwoPhaseCommit):
            used = set(map(transaction_store, reachable_steps(step.steps, handlers)))
            for unused in (call.service for call in step.decisions if call.service not in used):
                yield f"two_phase_commit: its steps make no transaction in {unused}; add one, or remove the store"
        if isinstance(step, Outbox):
            yield from _outbox_errors(form, step, _relayed_stores(step.relay.callee, handlers), store)
        else:
            yield from (
                _called_relay(call.callee) for call in step.calls_made() if _relayed_stores(call.callee, handlers)
            )
        for nested in step.nested_steps():
            inner = transaction_store(step) or store
            yield from _step_errors(
                form, nested, handlers, names, inner, is_top=isinstance(step, RelayPerShard | RelayPerRegion)
            )


def _outbox_errors(form: ScenarioForm, step: Outbox, relayed: Sequence[str], store: str | None) -> Iterator[str]:
    name = ".".join(step.relay.callee)
    if not relayed:
        yield f"outbox: got {name}; must be an endpoint whose step is e.g. {{relay: {{store: db, steps: [...]}}}}"
    elif store not in relayed and (region := _region_without_relay(form, store or "", relayed[0])):
        yield f"outbox: no relay reads the rows of {store}; give {step.relay.service} instances in {region}"
    elif store not in relayed:
        wanted = group_of(form.given, relayed[0]) if len(set(relayed)) > 1 else relayed[0]
        example = f"{{transaction: {{store: {wanted}, steps: [{{outbox: {name}}}]}}}}"
        yield f"outbox: must be in a transaction of {wanted}, which {name} reads; write {example}"


def _region_without_relay(form: ScenarioForm, store: str, relayed: str) -> str:
    """Return the region of a store if it is a copy of the same database as a relayed one, or else an empty string."""
    is_alike = store in form.stores and group_of(form.given, store) == group_of(form.given, relayed)
    return form.stores[store]._copy_region if is_alike else ""


def with_commit_steps(services: Sequence[Service]) -> tuple[Service, ...]:
    """Return the services with an `ApplyCommit` in each endpoint of a store that commits are sent to."""
    steps = [step for body in handlers_of(services).values() for step in walk_steps(body)]
    called = {call.callee for step in steps if isinstance(step, EffectStep) for call in step.commit_calls}
    called |= {(step.store, "write") for step in steps if isinstance(step, Transaction)}
    return tuple(
        replace(s, endpoints=tuple(_with_commit(e) if (s.name, e.name) in called else e for e in s.endpoints))
        for s in services
    )


def _with_commit(endpoint: Endpoint) -> Endpoint:
    """Insert the step after the write's CPU work, where the write is appended to the log."""
    at = 1 + next(number for number, step in enumerate(endpoint.steps) if isinstance(step, Cpu))
    return replace(endpoint, steps=(*endpoint.steps[:at], ApplyCommit(), *endpoint.steps[at:]))
