"""The timeouts and retries of calls and queues, with the origin of each value."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from sim.core.names import BacklogName
from sim.model import CallPolicy, Service
from sim.model.messaging import Consumption
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.system.context import Variant, written_settings
from sim.scenario.analysis.system.origins import DEFAULT, origin_of, policy_origins
from sim.scenario.analysis.system_summary import CallLimits, QueueSummary
from sim.scenario.calls.retry_servers import retry_server
from sim.scenario.yaml.tree import value_at

QUEUE_KEYS = (
    "partitions",
    "replicas",
    "min_insync",
    "acks",
    "delivery_timeout",
    "visibility_timeout",
    "max_receives",
    "delivery_limit",
)
CONSUMER_KEYS = ("group", "prefetch", "ack", "commit")
WrittenPolicy = tuple[CallPolicy, dict[str, str]]
"""A policy with the origins of its values."""


def describe_calls(variant: Variant) -> list[CallLimits]:
    analysis = variant.analysis
    edges = analysis.traffic.edges
    written = _written_policies(variant)
    found: dict[tuple[object, ...], CallLimits] = {}
    for number, with_callers in _attempts_with_callers(variant).items():
        edge, retry = edges[number], edges[number].policy.retry
        if edge.client in variant.services and variant.services[edge.client].broker:
            continue  # a delivery, which `describe_queues` covers
        own_calls = (one.policy for one in analysis.handlers[edge.callee].edges)
        own_limits_s = [limit for policy in own_calls for limit in _effective_limits_s(policy)]
        limits = CallLimits(
            caller=variant.written_caller(edge),
            callee=variant.written_endpoint(edge.callee),
            timeout_s=edge.policy.timeout_s,
            deadline_s=edge.policy.deadline_s,
            attempts=edge.policy.most_attempts,
            backoff_s=(retry.initial_s, retry.max_s) if retry else None,
            retried=retry.on if retry else (),
            retry_server=retry_server(edge.policy),
            is_hedged="hedge" in edge.policy.filters,
            origins=_origins(edge.policy, written[edge.client, edge.callee]),
            attempts_with_callers=with_callers,
            attempt_s=variant.loads.calls[number].attempt_s,
            callee_timeout_s=max(own_limits_s, default=None),
            read_timeout_s=edge.policy.read_timeout_s,
            total_timeout_s=edge.policy.total_timeout_s,
        )
        found.setdefault((limits.caller, limits.callee, _limits_of(edge.policy)), limits)  # shards are alike
    return list(found.values())


def _written_policies(variant: Variant) -> defaultdict[tuple[str, EndpointName], list[WrittenPolicy]]:
    """Return the policies of the scenario, by the client of an analysed edge and its callee."""
    found = defaultdict[tuple[str, EndpointName], list[WrittenPolicy]](list)
    for call in variant.form._layered_calls:
        (section, name), origins = call.caller, policy_origins(call)
        client = f"source {name}" if section == "traffic" else str(name)
        found[client, call.callee].append((call.policy, origins))
        for copy in call.policy.mirror.parts if call.policy.mirror else ():  # a copy keeps only the timeouts
            kept = {
                key: origin for key, origin in origins.items() if key in copy.policy.time_limits or key == "timeout"
            }
            found[client, (copy.service, copy.endpoint)].append((copy.policy, kept))
    return found


def _limits_of(policy: CallPolicy) -> tuple[object, ...]:
    return *policy.time_limits.items(), repr(policy.retry)


def _effective_limits_s(policy: CallPolicy) -> list[float]:
    """Return the limits of an attempt and of the whole call, for a server that sends nothing."""
    attempt_s = policy.attempt_limit_s
    is_cut_short = attempt_s is not None and attempt_s > (policy.total_timeout_s or attempt_s)
    return [limit_s for limit_s in (None if is_cut_short else attempt_s, policy.call_limit_s) if limit_s]


def _origins(policy: CallPolicy, candidates: Sequence[WrittenPolicy]) -> dict[str, str]:
    """Return the origins of a policy's values. Calls with equal values are merged, so a value may have several."""
    found = defaultdict[str, dict[str, None]](dict)
    for candidate, origins in candidates:
        if _limits_of(candidate) == _limits_of(policy):
            for key, origin in origins.items():
                found[key][origin] = None
    if policy.timeout_s is not None and "timeout" not in found:  # a step with its own policy: an unconfirmed publish
        found["timeout"][DEFAULT] = None
    return {key: " and ".join(origins) for key, origins in found.items()}


def _attempts_with_callers(variant: Variant) -> dict[int, int]:
    """Return the largest product of attempts along a chain of calls, for each edge that traffic reaches, callers first.

    A cycle is followed once. A queue starts a new chain, because a job is retried by itself.
    """
    traffic = variant.analysis.traffic
    roots = [number for numbers in traffic.edges_of_source for number in numbers]
    order = _callers_first([traffic.number[traffic.edges[number].callee] for number in roots], variant)
    products, executions = dict[int, int](), defaultdict[int, int](lambda: 1)
    for caller, numbers in ((None, roots), *((endpoint, traffic.edges_of_endpoint[endpoint]) for endpoint in order)):
        before = 1 if caller is None else executions[caller]
        for number in numbers:
            edge = traffic.edges[number]
            products[number] = before * edge.policy.most_attempts
            if not variant.services[edge.service].broker:
                callee = traffic.number[edge.callee]
                executions[callee] = max(executions[callee], before * edge.policy.most_executions)
    return products


def _callers_first(entries: Sequence[int], variant: Variant) -> list[int]:
    """Return the endpoints that can be reached from some entries, in the reverse postorder of a depth-first search."""
    traffic = variant.analysis.traffic
    finished, visited = list[int](), set[int]()
    pending = [(entry, False) for entry in entries]
    while pending:
        endpoint, is_finished = pending.pop()
        if is_finished:
            finished.append(endpoint)
        elif endpoint not in visited:
            visited.add(endpoint)
            callees = (traffic.number[traffic.edges[edge].callee] for edge in traffic.edges_of_endpoint[endpoint])
            pending += [(endpoint, True), *((callee, False) for callee in callees)]
    return finished[::-1]


def describe_queues(variant: Variant) -> Iterator[QueueSummary]:
    """Yield each queue with each of its consumers. The first shard of a consumer stands for all."""
    consumers = defaultdict[EndpointName, list[tuple[Service, Consumption]]](list)
    for service in variant.model.services:
        for consumed in service.consumes:
            consumers[consumed.broker, consumed.queue].append((service, consumed))
    for broker in variant.model.services:
        queues = broker.broker.queues if broker.broker else {}
        # A broker without consumer groups has a queue for each shard of a consumer, named like a group's backlog.
        written = {BacklogName.parse(f"{broker.name}.{name}").queue.name: rules for name, rules in queues.items()}
        for queue, rules in written.items():
            settings = written_settings(rules, QUEUE_KEYS)
            if not consumers[broker.name, queue]:
                yield QueueSummary(f"{broker.name}.{queue}", "", settings, None, None, {})
            for service, consumed in consumers[broker.name, queue]:
                if service is variant.shards[variant.written_name(service.name)][0]:
                    yield _describe_consumer(variant, service, consumed, settings)


def _describe_consumer(
    variant: Variant, service: Service, consumed: Consumption, queue_settings: dict[str, str]
) -> QueueSummary:
    retry = getattr(consumed.how, "retry", None)
    return QueueSummary(
        f"{consumed.broker}.{consumed.queue}",
        variant.written_name(service.name),
        queue_settings | written_settings(consumed.how, CONSUMER_KEYS),
        retry.attempts if retry else None,
        (retry.backoff.initial_s, retry.backoff.max_s) if retry else None,
        _job_retry_origins(variant, service.name, consumed) if retry else {},
    )


def _job_retry_origins(variant: Variant, consumer: str, consumed: Consumption) -> dict[str, str]:
    service = variant.form.services[consumer].given
    written = value_at(service, ("consume",))
    broker = variant.written_name(consumed.broker) if consumed.region else consumed.broker
    references = (f"{broker}.{consumed.queue}", consumed.queue, broker)
    reference = next((one for one in references if isinstance(written, Mapping) and one in written), "")
    path = ("consume", reference, "retry")
    is_spelled_out = isinstance(value_at(service, path), Mapping)
    return {
        key: DEFAULT
        if is_spelled_out and key == "backoff" and value_at(service, (*path, key)) is None
        else origin_of(service, (*path, key), "consume")
        for key in ("attempts", "backoff")
    }
