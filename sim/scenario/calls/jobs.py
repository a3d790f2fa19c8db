"""Resolve the kinds of job in each queue, and check that batches can run their steps."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain

from sim.core.names import FlowName
from sim.model import ChannelWorkerPool, Endpoint, Model, Service
from sim.model.messaging import Consumption
from sim.model.reporting.flows import flows_of
from sim.model.steps.effects.base import EffectStep
from sim.model.steps.effects.outbox import relay_endpoints
from sim.model.steps.effects.transactions import Atomic, Idempotent
from sim.model.steps.items import batched_handlers
from sim.model.steps.read_model import ReadModel
from sim.model.steps.send import Send
from sim.model.steps.step import EndpointName, Step, calls_in, walk_steps
from sim.scenario.calls.endpoints import MAIN, EndpointDirectory
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm

UNNAMED = ""
"""The kind of a message whose publisher names no endpoint."""


def with_job_kinds(
    form: ScenarioForm, services: Sequence[Service], callees: EndpointDirectory, findings: Findings
) -> list[Service]:
    """Return the services with the endpoint that handles each kind of job in the queues that they consume."""
    published: dict[EndpointName, set[str]] = {}
    for call in (call for service in services for call in calls_in(service.steps)):
        if call.service in callees.brokers:
            published.setdefault(call.callee, set()).add(call.policy.job)
    called_by_traffic = {reference for traffic in form.traffic.values() for reference in traffic.to}

    def resolve(service: str, one: Consumption) -> Iterator[Consumption]:
        names = {key for name in callees.names_of(one.broker) for key in (name, f"{name}.{one.queue}")}
        # A copy that nobody publishes to gets the kinds of the other regions.
        alike = [(copy, one.queue) for copy in callees.copies.get(callees.written_name(one.broker), {}).values()]
        kinds = next((published[queue] for queue in ((one.broker, one.queue), *alike) if queue in published), {UNNAMED})
        jobs = tuple((job, job if job in callees.endpoints(service) else one.endpoint) for job in sorted(kinds) if job)
        if one.endpoint or (UNNAMED not in kinds and names.isdisjoint(called_by_traffic)):
            yield replace(one, endpoint=one.endpoint or jobs[0][1], jobs=jobs)
            return
        text = f"{service} has several endpoints; rename the one that handles messages to {MAIN}, or write "
        written = form.services[service]
        reference = next(reference for reference in written.consume if reference in names)
        findings.add(written, ("consume", reference), text + "{endpoint: NAME}")

    return [
        replace(service, consumes=tuple(found for one in service.consumes for found in resolve(service.name, one)))
        if service.consumes
        else service
        for service in services
    ]


def flows_in(model: Model) -> list[FlowName]:
    """Return the flows that a claim about a model can name."""
    return flows_of(model.services, model.sources, relay_endpoints(model.services) if model.effects else ())


def _is_about_one_request(step: Step) -> bool:
    is_plain_transaction = isinstance(step, Atomic) and not isinstance(step, Idempotent)
    return isinstance(step, EffectStep | ReadModel) and not is_plain_transaction


def check_batches(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Refuse batches in a service with `limit`, and batches that lead to steps which follow a single request."""
    batched = dict(batched_handlers(services))
    if not batched:
        return
    handlers = {
        (service.name, part.name): part.steps
        for service in services
        for version in service.versions
        for part in chain[Endpoint | ChannelWorkerPool](version.endpoints, version.workers)
    }
    for service in services:
        if service.limits and any(one.how.batch for one in service.consumes):
            text = "a server's limit would count each message of a batch as a request; remove it, or the batch"
            findings.add(form, ("services", service.name, "limit"), text)
    for name in batched:
        if place := next((place for place, step in _reached(name, handlers) if _is_about_one_request(step)), None):
            text = (
                f"{'.'.join(name)} runs once for a batch of requests, but leads to a step in {'.'.join(place)} that "
                "follows the effects or the data of one request; remove that step, or the batch"
            )
            findings.add(form, ("services", name[0]), text)


def _reached(
    start: EndpointName, handlers: dict[EndpointName, tuple[Step, ...]]
) -> Iterator[tuple[EndpointName, Step]]:
    """Yield each step that a handler can lead to, through calls, queues and channels, with the handler that has it."""
    seen, pending = {start}, [(start, handlers.get(start, ()))]
    while pending:
        name, steps = pending.pop()
        for step in walk_steps(steps):
            yield name, step
            following = [(call.callee, handlers.get(call.callee, ())) for call in step.calls_made()]
            following += [(case.name, case.work) for case in step.cases] if isinstance(step, Send) else []
            pending += (entry for entry in following if entry[0] not in seen)
            seen.update(callee for callee, _ in following)
