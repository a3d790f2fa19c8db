"""Resolve leader election for services with `leader_elected`."""

__lazy_modules__ = ["sim.systems.registries.election"]

from collections.abc import Iterable, Sequence

from sim.core.words import listed
from sim.model import Service
from sim.model.forms import MistakeError, MistakesError, unknown
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock, lock_steps_in
from sim.model.steps.step import Step
from sim.scenario.calls.caller_scope import CallerScope
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of
from sim.systems.registries.election import Election


def leadership_steps(name: str, scope: CallerScope, sessions: Sequence[str]) -> tuple[Step, ...]:
    """Return the step that precedes each endpoint of a service that elects a leader; none for other services.

    `sessions` names the stores that renew the locks of a live process.
    """
    elected = scope.caller.leader_elected
    if elected is None:
        return ()

    def leads_in(store: str) -> Leads:
        scope.check_store(store)
        if store not in sessions:
            advice = f"; must be {listed(sessions, 'or')}" if sessions else f"; write stores: {{{elected.store}: etcd}}"
            text = f"got {elected.store}, which cannot renew a lock, so no leader could keep it"
            raise MistakeError(f"{text}{advice}")
        region = "" if store == elected.store else scope.callees.stores[store]._copy_region
        return Leads(
            store, name, elected.lease, f"election {name} in {region}" if region else f"election {name}", region
        )

    try:
        return (scope.regions.on_copy(elected.store, leads_in),)
    except (MistakeError, MistakesError) as error:
        scope.findings.add_error(scope.caller, error, "leader_elected", "store")
        return ()


def resolve_elections(form: ScenarioForm, services: Iterable[Service], findings: Findings) -> tuple[Election, ...]:
    """Return one election for each service that elects a leader, or for each region if its store has copies."""
    needed = [(s, step) for s in services for step in lock_steps_in(s.steps)]
    found = {step.election: step for _, step in needed if isinstance(step, Leads)}
    taken = {(step.store, step.key) for step in found.values()}
    for service, step in needed:
        if isinstance(step, Lock) and (step.store, step.key) in taken:
            text = (
                f"got {step.key} as the key of a lock in {step.store}, but {step.key} uses that key to elect its leader"
            )
            findings.add(form, ("services", service.name), f"{text}; give the lock another key")
    electing = {service.name: service for service, step in needed if isinstance(step, Leads)}
    pinned = {name: _pinned_leader(form, name, electing.values(), findings) for name in electing}
    return tuple(
        Election(name, step.key, step.store, step.lease_s, step.region, pinned.get(step.key))
        for name, step in found.items()
    )


def _pinned_leader(form: ScenarioForm, name: str, electing: Iterable[Service], findings: Findings) -> str | None:
    """Return the instance that `leader_elected.leader` names, or None. The shards without that instance draw theirs."""
    written = form.services.get(name)
    leader = written.leader_elected.leader if written and written.leader_elected else None
    shards = (one for one in electing if group_of(form.given, one.name) == group_of(form.given, name))
    names = [instance.name for shard in shards for instance in shard.instances]
    if leader is not None and leader not in names:
        findings.add(form, ("services", name, "leader_elected", "leader"), unknown("instance", leader, names))
    return leader
