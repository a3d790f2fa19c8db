"""Follow a handler's steps through calls, queues and outboxes."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sim.core.traffic import Keys
from sim.model import Model, Service, Source, Target
from sim.model.steps.call import Call
from sim.model.steps.effects.transactions import Atomic, Idempotent
from sim.model.steps.enqueue import Enqueue
from sim.model.steps.keys import UseKey
from sim.model.steps.process import RunProcess
from sim.model.steps.step import EndpointName, Step, walk_steps
from sim.model.steps.transaction import Transaction

Handlers = Mapping[EndpointName, Sequence[Step]]


def handlers_of(services: Iterable[Service]) -> Handlers:
    """Return the steps of each endpoint and of each kind of channel worker, followed by those of its new versions."""
    found: dict[EndpointName, list[Step]] = {}
    for service in services:
        later = (endpoint for new in service.versions[1:] for endpoint in new.endpoints)
        parts: list[Any] = [*service.endpoints, *service.workers, *later]
        for part in parts:
            found.setdefault((service.name, part.name), []).extend(part.steps)
    return found


def _walk_outside_code(steps: Iterable[Step], closed: tuple[type[Step], ...] = ()) -> Iterator[Step]:
    for step in steps:
        yield step
        for part in () if isinstance(step, (RunProcess, *closed)) else step.nested_steps():
            yield from _walk_outside_code(part, closed)


def reachable_steps(steps: Sequence[Step], handlers: Handlers, *, through_code: bool = True) -> Iterator[Step]:
    """Yield these steps, and once each those of all handlers that they can lead to, with or without what the
    code of a process could do."""
    seen, pending = set(), [steps]
    while pending:
        for step in (walk_steps if through_code else _walk_outside_code)(pending.pop(0)):
            yield step
            pending += [case.work for case in getattr(step, "cases", ())]
            for call in step.calls_made() if through_code or not isinstance(step, RunProcess) else ():
                if call.callee not in seen:
                    seen.add(call.callee)
                    pending.append(handlers[call.callee])


def expected_steps(steps: Sequence[Step], handlers: Handlers, closed: tuple[type[Step], ...] = ()) -> Iterator[Step]:
    """Yield the reachable steps outside code, but follow a published message only to the handlers of its job.

    The nested steps of the `closed` kinds are left out.
    """
    seen: set[tuple[EndpointName, str]] = set()
    pending = [(steps, "")]
    while pending:
        body, job = pending.pop()
        for step in _walk_outside_code(body, closed):
            yield step
            pending += [(case.work, "") for case in getattr(step, "cases", ())]
            for call in _expected_calls(step, job):
                if (call.callee, call.policy.job) not in seen:
                    seen.add((call.callee, call.policy.job))
                    pending.append((handlers[call.callee], call.policy.job))


def _expected_calls(step: Step, job: str) -> Sequence[Call]:
    if isinstance(step, Enqueue):
        of_job = [call for name, call, *_ in step.job_deliveries if name == job]
        return of_job or [call for call, *_ in step.deliveries]
    return () if isinstance(step, RunProcess) else step.calls_made()


class KeyedStep(NamedTuple):
    """A step of an endpoint, with the distribution of the key that it runs with."""

    endpoint: EndpointName
    step: Step
    keys: Keys | None


def steps_with_keys(source: Source, handlers: Handlers, target: Target | None = None) -> Iterator[KeyedStep]:
    """Yield the steps that the requests of a traffic class, or of one of its targets, reach; once for each key."""
    named = dict(source.named_keys)
    visits = [((one.service, one.endpoint), source.keys) for one in ([target] if target else source.targets)]
    visits += [(copy, source.keys) for copy in source.policy.mirrored_to if (copy, source.keys) not in visits]
    seen = set(visits)

    def walk(endpoint: EndpointName, steps: Sequence[Step], keys: Keys | None) -> Iterator[KeyedStep]:
        for step in steps:
            keys = named.get(step.name, keys) if isinstance(step, UseKey) else keys
            yield KeyedStep(endpoint, step, keys)
            for visit in ((to, keys) for call in step.calls_made() for to in (call.callee, *call.policy.mirrored_to)):
                if visit not in seen:
                    seen.add(visit)
                    visits.append(visit)
            for part in (*step.nested_steps(), *(case.work for case in getattr(step, "cases", ()))):
                yield from walk(endpoint, part, keys)

    for endpoint, keys in visits:
        yield from walk(endpoint, handlers.get(endpoint, ()), keys)


class KeysInUse:
    """For analyses: the distribution of each traffic class's keys at a place. Of several there, the first counts."""

    def __init__(self, model: Model) -> None:
        self._sources, self._found = model.sources, dict[tuple[str, Hashable], Keys | None]()
        for source in (source for source in model.sources if source.named_keys):
            for endpoint, step, keys in steps_with_keys(source, handlers_of(model.services)):
                calls = ((".".join(endpoint), call.callee) for call in step.calls_made())
                for place in (endpoint, id(step), *calls):
                    self._found.setdefault((source.name, place), keys)

    def at(self, place: Step | EndpointName | tuple[str, EndpointName]) -> list[Keys | None]:
        """Return the keys of each traffic class at a step, at an endpoint, or in the calls (caller, callee)."""
        name = id(place) if isinstance(place, Step) else place
        return [self._found.get((source.name, name), source.keys) for source in self._sources]


def transaction_store(step: Step) -> str | None:
    """Return the database in which a step runs its nested steps as a transaction, or None."""
    if isinstance(step, Idempotent) and not step.is_in_database:
        return None
    return step.store if isinstance(step, Atomic | Transaction) else None
