"""The versions that services run in the long run, if their rollouts repeat.

Only the first round of such a rollout replaces the scenario's own version. All later rounds, and all faults after the
first round, meet the released version, so the excerpts must begin with that.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from sim.experiment.long_run.planned_work import Change
from sim.experiment.long_run.timeline import Track
from sim.model import Model, Service
from sim.systems.rollouts import Rollout


def with_released_versions(model: Model, tracks: Sequence[Track]) -> tuple[Model, frozenset[str]]:
    """Return the model whose services begin with the last version that their repeated rollouts have released, and the
    entries of `rollouts` that change it. A rollout that is stuck, or that rolls itself back, releases nothing."""
    changes = [track.fault for track in tracks if isinstance(track.fault, Change) and track.is_completed]
    causes = set[str]()
    for change in sorted(changes, key=lambda one: one.first_s):
        if isinstance(last := change.steps[-1], Rollout) and last.repeat_s:
            released = _with_version(model, last.service, last.number)
            if (released.services, released.nodes) != (model.services, model.nodes):
                model = released
                causes.add(change.cause)
    return model, frozenset(causes)


def _with_version(model: Model, name: str, number: int) -> Model:
    """Return the model in which a service has the settings of a later version, on its own nodes."""
    service = next(one for one in model.services if one.name == name)
    version = service.versions[number]
    on_node = {one.node: one for one in version.instances or version.own_spare}
    any_new = next(iter(on_node.values()))
    instances, spare = (
        tuple(replace(on_node.get(one.node, any_new), name=one.name, node=one.node) for one in own)
        for own in (service.instances, service.own_spare)
    )
    changed = replace(_with_settings_of(service, version), instances=instances, spare=spare + service.new_instances)
    # A service without `nodes` has a host for each instance, whose size follows the version.
    services_on = Counter(node for one in model.services for node in {own.node for own in one.all_instances})
    own_hosts = {one.node for one in (*instances, *spare) if one.node not in on_node and services_on[one.node] == 1}
    cores = next(node.cores for node in model.nodes if node.name == any_new.node)
    nodes = tuple(replace(node, cores=cores) if node.name in own_hosts else node for node in model.nodes)
    return replace(model, nodes=nodes, services=tuple(changed if one is service else one for one in model.services))


def _with_settings_of(service: Service, version: Service) -> Service:
    return replace(
        service,
        concurrency=version.concurrency,
        endpoints=version.endpoints,
        start=version.start,
        memory=version.memory,
        drain_s=version.drain_s,
        slowdown=version.slowdown,
        stop=version.stop,
        request_cores=version.request_cores,
        probes=version.probes,
    )
