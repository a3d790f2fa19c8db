"""The endpoints that services declare, and the references to them."""

from collections.abc import Mapping, Sequence

from sim.core.errors import InputProblem
from sim.core.words import listed
from sim.model.forms import STEP_FORMS, MistakeError, MistakesError
from sim.model.forms.base import suggestion, unknown
from sim.model.regional_copies import RegionalCopies, stores_by_copy
from sim.model.steps.cached_block import CachedBlock, CachedSettingsForm
from sim.scenario.findings import Findings
from sim.scenario.sections.service_parts import EndpointParts
from sim.scenario.sections.services import INLINE, ServiceForm
from sim.systems.base import System
from sim.systems.sharding.maps import ShardMap
from sim.systems.stores import BrokerStore, usual

MAIN = "main"


class EndpointDirectory:
    """Resolves references to the endpoints of services and stores."""

    def __init__(
        self,
        services: Mapping[str, ServiceForm],
        answering: Mapping[str, tuple[tuple[str, ...], int]],
        findings: Findings,
        brokers: Mapping[str, System] | None = None,
    ) -> None:
        """Index the endpoints.

        `answering` has the endpoint names and the instance count of each built-in service, such as a store. The
        endpoints of `brokers` are queues.
        """
        self.brokers = brokers or {}
        self.findings = findings
        self.shard_maps: Mapping[str, ShardMap] = {}
        self.copies: RegionalCopies = {}
        self.regions: Mapping[str, Sequence[str | None]] = {}
        """The region of each instance of each service."""
        self.stores: Mapping[str, System] = {}
        self.key_names: set[str] = set()
        """The names under `keys` of all traffic classes."""
        self.processes = [name for name, form in services.items() if form.process]
        self.effect_names: tuple[str, ...] = ()
        self.consumers: dict[str, dict[str, str]] = {}
        """By the key under `consume`: each consumer, with the `endpoint` that it names, if any."""
        for name, form in services.items():
            for reference, settings in form.consume.items():
                self.consumers.setdefault(reference, {})[name] = settings.get("endpoint", "")
        self.cached_blocks: list[tuple[CachedSettingsForm, CachedBlock]] = []
        """The cached blocks that have been resolved, each with its form."""
        self._endpoints = {name: dict.fromkeys(names, EndpointParts(())) for name, (names, _) in answering.items()}
        self._endpoints |= {name: declared_endpoints(form) for name, form in services.items()}
        self.running = {name: count for name, (_, count) in answering.items()}
        """The initial number of instances of each service."""
        self.sets = {name: [count] for name, count in self.running.items()}
        """The sizes of each service's sets of instances: the most that run, the scheduler's further slots, and then
        the canaries and the other instances of each new version."""
        self.running |= {name: form.initial_instances for name, form in services.items()}
        self.sets |= {name: [form.instance_bounds[1]] for name, form in services.items()}

    def endpoints(self, service: str) -> Mapping[str, EndpointParts]:
        return self._endpoints[service]

    def takes_calls(self, service: str, endpoint: str) -> bool:
        """Return whether an endpoint is neither a relay nor a queue without a handler for unnamed messages."""
        if service in self.brokers:
            consumers = self._consumers_of(service, endpoint)
            return bool(consumers) and all(named or self.usual_endpoint(name) for name, named in consumers.items())
        return not any(step.kind == "relay" for step in self._endpoints[service][endpoint].steps)

    def usual_endpoint(self, service: str) -> str:
        """Return the only endpoint of a service, or else `main` if it has that, or else an empty string."""
        endpoints = self._endpoints[service]
        return next(iter(endpoints)) if len(endpoints) == 1 else MAIN if MAIN in endpoints else ""

    def _consumers_of(self, broker: str, queue: str) -> dict[str, str]:
        def naming(store: str) -> dict[str, str]:
            return self.consumers.get(store, {}) | self.consumers.get(f"{store}.{queue}", {})

        if (store := self.written_name(broker)) not in self.copies:
            return naming(broker)
        region = self.stores[broker]._copy_region
        return {name: named for name, named in naming(store).items() if region in self.regions[name]} | naming(broker)

    def check_job(self, broker: str, queue: str, job: str) -> None:
        """Raise MistakeError unless a consumer has the endpoint `job`, and all others have it or name their own."""
        consumers = self._consumers_of(broker, queue)
        known = [endpoint for name in consumers for endpoint in self._endpoints[name]]
        if consumers and job not in known:
            raise MistakeError(unknown("endpoint", job, dict.fromkeys(known), f"add it to {listed(consumers)}"))
        for name, named in consumers.items():
            if not named and job not in self._endpoints[name]:
                text = f"got {job}, but {name} consumes {broker}.{queue} too and has no such endpoint"
                raise MistakeError(f"{text}; add it there, or write {{endpoint: NAME}} under its `consume`")

    def add_endpoints(self, service: str, more: Mapping[str, EndpointParts]) -> None:
        """Give a service those of these endpoints that it lacks."""
        self._endpoints[service] |= {
            name: parts for name, parts in more.items() if name not in self._endpoints[service]
        }

    def written_name(self, service: str) -> str:
        """Return the service or store that a shard or a copy belongs to. Other names are returned unchanged."""
        return self.names_of(service)[0]

    def names_of(self, service: str) -> list[str]:
        """Return the names that cover a service, from the widest to its own: `db`, `db-eu`, `db-eu-s1`."""
        whole = next((name for name, one in self.shard_maps.items() if service in one.shards), service)
        return list(dict.fromkeys([stores_by_copy(self.copies).get(whole, whole), whole, service]))

    def is_declared(self, name: str) -> bool:
        """Return whether a service or store of this name can be called."""
        return name in self._endpoints

    def resolve_endpoint(self, reference: str, shards: Mapping[str, str] | None = None) -> tuple[str, str]:
        """Resolve `service.endpoint`, or `service` with its only or its `main` endpoint, to (service, endpoint).
        `shards` has the shard that each sharded name stands for.

        Raises: MistakesError, which is empty if the target is in a part of the file that could not be read.
        """
        service, _, endpoint = reference.partition(".")
        callee = (shards or {}).get(service, service)
        self.check_service(callee)
        endpoints = self._endpoints[callee]
        if not endpoint:
            if len(endpoints) != 1 and MAIN not in endpoints:
                choices = listed([f"{service}.{name}" for name in endpoints], "or")
                self._raise_problem(f"got {service}, which has several endpoints; must be {choices}", service)
            return callee, next(iter(endpoints)) if len(endpoints) == 1 else MAIN
        if endpoint not in endpoints:
            names = [f"{service}.{name}" for name in endpoints]
            near = suggestion(endpoint, endpoints).replace("did you mean ", f"did you mean {service}.")
            text = f"got the unknown endpoint {reference}; must be {listed(names, 'or')}{near}"
            self._raise_problem(text, service, "endpoints", endpoint)
        return callee, endpoint

    def resolve_queue(self, reference: str) -> tuple[str, str]:
        """Resolve `broker.queue` to (broker, queue). Raises as `find` does, and MistakeError if it is not a queue."""
        for broker in sorted(self.brokers):
            if reference in self._endpoints[broker]:
                written = self.written_name(broker)
                raise MistakeError(f"got {reference}, without its broker; write {written}.{reference}")
        service, endpoint = self.resolve_endpoint(reference)
        if service not in self.brokers:
            broker = f"stores: {{jobs: {usual(BrokerStore).example}}}"
            raise MistakeError(f"got {reference}, which is not a queue; write e.g. {broker}, and here jobs.mail")
        return service, endpoint

    def check_service(self, service: str) -> None:
        """Raise MistakesError if there is no such service."""
        if service in self.shard_maps:
            text = f"got {service}, which is sharded; must be one shard here"
            self._raise_problem(f"{text}; write e.g. {self.shard_maps[service].shards[0]}", service)
        if service in self.copies:
            text = f"got {service}, which has a copy in each region; must be one copy here"
            self._raise_problem(f"{text}; write e.g. {next(iter(self.copies[service].values()))}", service)
        if service not in self._endpoints:
            names = {*map(self.written_name, self._endpoints), *self.findings.unreadable_entries("services")}
            self._raise_problem(unknown("service", service, names), service)

    def _raise_problem(self, text: str, *place: str) -> None:
        judged = self.findings.can_judge(("services", *place), ("stores", place[0]))
        raise MistakesError([InputProblem((), text)] if judged else [])


def declared_endpoints(form: ServiceForm) -> dict[str, EndpointParts]:
    """Return the endpoints of a service, whether written as `endpoints`, as `steps`, or inline."""
    endpoints = dict.fromkeys(form.endpoint_names, EndpointParts(()))
    if form.endpoints is not None:
        return endpoints | form.endpoints
    if form.steps is not None:
        return endpoints | dict.fromkeys([MAIN] if form.steps_are_main else endpoints, EndpointParts(form.steps))
    inline = [(key, getattr(form, key)) for key in INLINE if getattr(form, key) is not None]
    parts = EndpointParts(tuple(STEP_FORMS[key].model_construct(**{key: value}) for key, value in inline))
    return dict.fromkeys(endpoints, parts)
