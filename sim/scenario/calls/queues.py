"""Resolve the `consume` key of services, and connect brokers to their consumers."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.parameters import Parameter
from sim.core.words import listed
from sim.model import BalancerChoice, CallPolicy, Endpoint, Service
from sim.model.forms import MistakeError, MistakesError
from sim.model.forms.base import unknown
from sim.model.forms.policy import DEFAULT_BALANCE
from sim.model.jobs import MAX_BATCH_SIZE, ItemBatch
from sim.model.limits.limit import bounded
from sim.model.machines import Threads
from sim.model.messaging import MOST_PREFETCH, BrokerRules, Consume, Consuming, Consumption, Prefetching
from sim.model.regional_copies import in_region
from sim.model.steps.call import Call
from sim.model.steps.enqueue import Enqueue
from sim.model.steps.step import calls_in
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.calls.regions import RegionResolver
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.services import ServiceForm
from sim.scenario.variants.shards import group_of
from sim.systems.base import System
from sim.systems.stores import BrokerStore

DELIVERY_POLICY = CallPolicy(BalancerChoice(DEFAULT_BALANCE))
"""The call policy of deliveries: the broker picks the consumer, and waits for its acknowledgement while it is alive."""
_CONDITIONAL_KEYS = ("prefetch_per_worker", "on_stop", "stop_timeout")
"""The keys of a consumer whose effect depends on other keys of its service."""


def resolve_consumed_queues(
    name: str, form: ServiceForm, callees: EndpointDirectory, regions: RegionResolver, findings: Findings
) -> tuple[Consumption, ...]:
    """Return the queues that a service consumes, each with its settings and its endpoint, which is empty if the
    service has several (`sim.scenario.calls.jobs`). Of a broker with copies, it consumes those of its regions."""
    found = []
    for reference, values in form.consume.items():
        store = reference.partition(".")[0]
        try:
            own = regions.regions_for(store) if store in callees.copies else [""]
            queues = {region: callees.resolve_queue(in_region(reference, callees.copies, region)) for region in own}
            endpoint = values.get("endpoint") or callees.usual_endpoint(name)
            if endpoint and endpoint not in callees.endpoints(name):
                raise MistakeError(unknown("endpoint", endpoint, callees.endpoints(name)))
        except (MistakeError, MistakesError) as error:
            findings.add_error(form, error, "consume", reference)
            continue
        settings = {key: value for key, value in values.items() if key != "endpoint"}
        for region, (broker, queue) in queues.items():
            how = _consumer_settings(form, reference, settings, callees.brokers[broker], findings)
            found.append(_for_shard(Consumption(broker, queue, endpoint, how, region=region), name, callees))
    return tuple(found)


def with_regional_consumers(service: Service, placement: Placement) -> Service:
    """Return a service that names the instances which consume each copy of a broker. All versions must be placed."""

    def placed(consumed: Consumption) -> Consumption:
        inside = (one.name for one in service.all_instances if placement.nodes[one.node].region == consumed.region)
        return replace(consumed, _instances=tuple(inside)) if consumed.region else consumed

    return replace(service, consumes=tuple(map(placed, service.consumes))) if service.consumes else service


def _for_shard(consumed: Consumption, service: str, callees: EndpointDirectory) -> Consumption:
    """Return what a shard consumes: the messages of its keys, in a consumer group of its own."""
    if (shard_map := callees.shard_maps.get(callees.written_name(service))) is None:
        return consumed
    how: Any = consumed.how
    if getattr(how, "group", None):
        how = replace(how, group=how.group + service.removeprefix(shard_map.name))
    share = float(shard_map.data_shares()[shard_map.shards.index(service)])
    return replace(consumed, how=how, shard_of=shard_map.name, share=share)


def _consumer_settings(
    form: ServiceForm, reference: str, values: Mapping[str, Any], broker: System, findings: Findings
) -> Consuming:
    """Build a consumer's settings from the keys that this kind of broker supports, and report the other keys."""
    consuming = broker.consuming if isinstance(broker, BrokerStore) else Consume
    keys = consuming.parameters
    for key in (key for key in values if key not in keys or key not in _CONDITIONAL_KEYS):
        text = f"{broker.kind} has no {key}; remove it, or write {listed(keys, 'or')}"
        findings.record_setting_effect(form, ("consume", reference, key), key in keys, text)
    _note_unused_profile_keys(form, reference, [key for key in values if key not in keys], broker, findings)
    own = {key: _in_words_of(keys[key], value) for key, value in values.items() if key in keys}
    how = consuming.made("", _defaults_for_batches(form, own.get("batch"), keys) | own)
    if isinstance(how, Prefetching):
        how = _sized_for_workers(form, how, "prefetch" in own)
        _check_job_settings(form, reference, own, findings)
    if errors := list(how.contradictions(own)):
        findings.add_error(form, MistakesError(errors), "consume", reference)
    if getattr(how, "commit", "") == "manual" and not form.process:
        text = "got manual, but only a `process` can commit; must be auto, after or before"
        findings.add(form, ("consume", reference, "commit"), text)
    return how


def _in_words_of(rule: Parameter, value: Any) -> Any:
    """Return what a word means to one kind of broker. It was read before the kind was known."""
    return rule.words.get(value, value) if isinstance(value, str) else value


def _note_unused_profile_keys(
    form: ServiceForm, reference: str, unused: Sequence[str], broker: System, findings: Findings
) -> None:
    """Tell the user which keys of a profile a broker lacks. Notes at those keys themselves are not shown."""
    marks = form.given["consume"][reference].marks if form.profile else {}
    relevant = [key for key in unused if key != "queue_order" or len(form.consume) > 1]
    if keys := [key for key in relevant if key in marks and marks[key].profile]:
        text = f"{broker.kind} has no {listed(keys, 'or')}, which this profile sets; use another broker, or remove it"
        findings.record_setting_effect(form, ("profile",), False, text)


def _is_function(form: ServiceForm) -> bool:
    return form.autoscale is not None and form.autoscale.name == "lambda"


def _worker_count(form: ServiceForm) -> int | None:
    """Return the number of handlers that an instance runs at once, or None if that is unlimited."""
    pool = bounded(form.concurrency, form.limit)
    return pool.workers if isinstance(pool, Threads) else None


def _sized_for_workers(form: ServiceForm, how: Prefetching, has_prefetch: bool) -> Prefetching:
    """Apply `prefetch_per_worker`, and make room for the running jobs that are already acknowledged."""
    if _is_function(form):
        return how
    workers, is_early, changes = _worker_count(form), how.ack == "before", dict[str, Any]()
    if is_early:
        changes["_acknowledged"] = workers * how.batch_size if workers else MOST_PREFETCH
    if workers and how.prefetch_per_worker is not None and not has_prefetch:
        each = max(how.prefetch_per_worker, 0 if is_early else 1)  # an unacknowledged job needs a slot while it runs
        changes["prefetch"] = min(each * workers * how.batch_size, MOST_PREFETCH)
    return replace(how, **changes)


def _check_job_settings(form: ServiceForm, reference: str, given: Mapping[str, Any], findings: Findings) -> None:
    """Note the keys that have no effect without a pool of workers, or in a process that does not handle SIGTERM."""
    no_pool = "" if _worker_count(form) else "the service has no pool of workers, so no job waits in it"
    advice = "; write e.g. concurrency: {threads: {workers: 8}}"
    no_handler = form.stop is not None and form.stop.on_sigterm != "finish"
    unhandled = "the process does not stop gracefully; write stop: {on_sigterm: finish}" if no_handler else ""
    overridden = "prefetch is given too; remove one of them" if "prefetch" in given else ""
    reasons = {
        "prefetch_per_worker": overridden or (no_pool and no_pool + advice),
        "on_stop": unhandled or (no_pool and no_pool + advice),
        "stop_timeout": unhandled,
    }
    for key in (key for key in _CONDITIONAL_KEYS if key in given):
        findings.record_setting_effect(form, ("consume", reference, key), not reasons[key], reasons[key])


def _defaults_for_batches(form: ServiceForm, batch: ItemBatch | None, keys: Mapping[str, Parameter]) -> dict[str, int]:
    """Return the settings with which a consumer holds enough messages to fill a batch while another one runs."""
    if "prefetch" in keys and _is_function(form):
        return {"prefetch": batch.size if batch else 1}
    if "prefetch" in keys and batch:
        return {"prefetch": min(max(2 * batch.size, keys["prefetch"].default), MOST_PREFETCH)}
    if "concurrent" in keys and form.batch and not batch:
        return {"concurrent": min(2 * form.batch.size, MAX_BATCH_SIZE)}
    return {}


def connect_consumers(
    form: ScenarioForm, services: Sequence[Service], added: Iterable[Service], findings: Findings
) -> list[Service]:
    """Return the services that registries and stores add, with each broker connected to the consumers of its queues."""
    return [other if other.broker is None else _with_consumers(form, other, services, findings) for other in added]


def _with_consumers(form: ScenarioForm, broker: Service, services: Sequence[Service], findings: Findings) -> Service:
    assert broker.broker is not None
    published = {
        call.endpoint for service in services for call in calls_in(service.steps) if call.service == broker.name
    }
    last_resorts = set(broker.broker.last_resorts())
    endpoints, rules = [], broker.broker
    named = {reference for service in form.services.values() for reference in service.consume}
    consumers_of: dict[str, list[tuple[Service, Consumption]]] = {}
    for reader, consumption in ((s, c) for s in services for c in s.consumes if c.broker == broker.name):
        consumers_of.setdefault(consumption.queue, []).append((reader, consumption))
    for endpoint in broker.endpoints:
        consumers, written = consumers_of.get(endpoint.name, []), group_of(form.given, broker.name)
        is_named = f"{broker.name}.{endpoint.name}" in named or any(one.region for _, one in consumers)
        is_named |= f"{written}.{endpoint.name}" in named and bool(len(findings))  # its consumer has an error
        if not is_named and endpoint.name not in last_resorts and endpoint.name not in published:
            text = "no service publishes or consumes its messages"
            is_used_elsewhere = f"{written}.{endpoint.name}" in named
            findings.record_setting_effect(form, ("stores", broker.name), is_used_elsewhere, text, part=endpoint.name)
        elif not is_named and endpoint.name not in last_resorts and f"{written}.{endpoint.name}" in named:
            region = form.stores[broker.name]._copy_region
            text = f"queue {endpoint.name}: no consumer runs in {region}, so the messages of {broker.name} would stay"
            advice = f"give a consumer instances in {region}, or let one consume {broker.name}.{endpoint.name}"
            findings.add(form, ("stores", broker.name), f"{text} there forever; {advice}", ("services",))
        elif not is_named and endpoint.name not in last_resorts:
            text = "it has no consumer, so its messages would stay there forever; write e.g. "
            how = "" if broker.broker.has_library else "prefetch: 20"
            example = f"consume: {{{written}.{endpoint.name}: {{{how}}}}} in a service"
            findings.add(form, ("stores", broker.name), f"queue {endpoint.name}: {text}{example}", ("services",))
        endpoints.append(_with_deliveries(endpoint, consumers, broker.broker))
        _check_shards_consume_alone(form, consumers, findings)
        if shards := [s.name for s, one in consumers if one.shard_of and not one.how.group_of(s.name)]:
            rules = rules.split_queue(endpoint.name, shards)
            if endpoint.name in last_resorts:
                text = f"dead letters are not divided among shards; consume {endpoint.name} in a service without shards"
                findings.add(form, ("services", shards[0], "consume"), text)
    readers = [(service.name, one) for service in services for one in service.consumes if one.broker == broker.name]
    return replace(broker, endpoints=tuple(endpoints), broker=rules.read_by(readers))


def _check_shards_consume_alone(
    form: ScenarioForm, consumers: Sequence[tuple[Service, Consumption]], findings: Findings
) -> None:
    """Refuse a sharded service that competes with another service for messages, or of which a shard consumes none."""
    groups: dict[str, dict[str, list[str]]] = {}
    for service, one in consumers:
        written = one.shard_of or service.name
        group = one.how.group_of(service.name).removesuffix(service.name.removeprefix(written))
        groups.setdefault(group, {}).setdefault(written, []).append(service.name)
    for members in groups.values():
        for name, parts in ((name, parts) for name, parts in members.items() if parts != [name]):
            shards = [one for one in form.services if group_of(form.given, one) == name]
            if len(members) > 1:
                text = f"{listed(members)} compete for these messages, but each must go to its shard of {name}"
                findings.add(form, ("services", name, "consume"), f"{text}; give {name} its own queue or group")
            elif parts != shards:
                findings.add(form, ("services", name, "consume"), f"all shards of {name} must consume the same queues")


def _delivery_policy(consumed: Consumption) -> CallPolicy:
    return replace(DELIVERY_POLICY, to_region=consumed.region) if consumed.region else DELIVERY_POLICY


def _with_deliveries(
    endpoint: Endpoint, consumers: Sequence[tuple[Service, Consumption]], broker: BrokerRules
) -> Endpoint:
    # A region may start without instances, which its autoscaler adds later.
    counts = [(len(one.consumers_among(service.instances)) or 1, one.how) for service, one in consumers]
    shares = broker.deliveries(endpoint.name, counts)
    shares = [
        ((one.share if one.shard_of else share) / one.how.batch_size, most)
        for (_, one), (share, most) in zip(consumers, shares, strict=True)
    ]
    calls = [Call(service.name, one.endpoint, _delivery_policy(one)) for service, one in consumers]
    deliveries = tuple((call, *share) for call, share in zip(calls, shares, strict=True))
    by_job = tuple(
        (job, Call(service.name, handler, _delivery_policy(one)), *share)
        for (service, one), share in zip(consumers, shares, strict=True)
        for job, handler in one.jobs
    )
    steps = (
        replace(step, deliveries=deliveries, job_deliveries=by_job) if isinstance(step, Enqueue) else step
        for step in endpoint.steps
    )
    return replace(endpoint, steps=tuple(steps))
