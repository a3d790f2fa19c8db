"""Who calls whom, and how: references to endpoints, call policies by precedence, the steps of a service."""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.plugins import PLUGIN_OPTION, loaded_plugins
from sim.core.words import listed
from sim.model import Balance, CallPolicy, HealthCheck, Ideal, Mirror, Service, Source, Transport, Use
from sim.model.balancing import POLICIES
from sim.model.forms import STEP_FORMS, CallPolicyForm, MistakeError, MistakesError, StepForm, merge_policies
from sim.model.forms.base import Location, Mistake, suggestion, unknown
from sim.model.forms.policy import DEFAULT_BALANCE, Lost
from sim.model.steps.cached import Cached
from sim.model.steps.call import Call
from sim.model.steps.step import EndpointName, Step, calls_in
from sim.scenario.channels import Channels
from sim.scenario.findings import Findings
from sim.scenario.scales import scaled_steps
from sim.scenario.services import EVERY_CALLEE, INLINE, EndpointParts, ServiceForm
from sim.systems.registries import Registry
from sim.systems.stores import BrokerStore, CacheStore, usual

MAIN = "main"
OF_SERVERS = ("balance", "balance_by", "locality", "subset", "stick", "transport")
"""Keys of a call policy that say to which server a call goes, and how."""


class Callees:
    """The endpoints that references lead to."""

    def __init__(
        self,
        services: Mapping[str, ServiceForm],
        answering: Mapping[str, tuple[tuple[str, ...], int]],
        findings: Findings,
        brokers: Mapping[str, Registry] | None = None,
    ) -> None:
        """`answering`: names of endpoints, and the number of instances, of services that are not the file's; those of
        `brokers` are queues."""
        self.brokers = brokers or {}
        self.findings = findings
        self._endpoints = {name: dict.fromkeys(names, EndpointParts(())) for name, (names, _) in answering.items()}
        self._endpoints |= {name: endpoints_of(form) for name, form in services.items()}
        self.running = {name: count for name, (_, count) in answering.items()}
        """How many instances of each run at first."""
        self.sets = {name: [count] for name, count in self.running.items()}
        """How many there may be of each version: the old one, canaries, the new one."""
        self.running |= {name: form.running for name, form in services.items()}
        self.sets |= {name: [form.bounds[1]] for name, form in services.items()}

    def endpoints(self, service: str) -> Mapping[str, EndpointParts]:
        return self._endpoints[service]

    def find(self, reference: str) -> tuple[str, str]:
        """(service, endpoint) of `service.endpoint`, or of `service` with its only endpoint or its `main`.

        Raises MistakesError; an empty one where what the reference may mean could not be read.
        """
        service, _, endpoint = reference.partition(".")
        self.check_service(service)
        endpoints = self._endpoints[service]
        if not endpoint:
            if len(endpoints) != 1 and MAIN not in endpoints:
                ways = listed([f"{service}.{name}" for name in endpoints], "or")
                self._fail(f"got {service}, which has several endpoints; must be {ways}", service)
            return service, next(iter(endpoints)) if len(endpoints) == 1 else MAIN
        if endpoint not in endpoints:
            names = [f"{service}.{name}" for name in endpoints]
            near = suggestion(endpoint, endpoints).replace("did you mean ", f"did you mean {service}.")
            text = f"got the unknown endpoint {reference}; must be {listed(names, 'or')}{near}"
            self._fail(text, service, "endpoints", endpoint)
        return service, endpoint

    def queue(self, reference: str) -> tuple[str, str]:
        """(broker, queue) of `broker.queue`. Raises as `find`, and MistakeError for what is no queue."""
        for broker in sorted(self.brokers):
            if reference in self._endpoints[broker]:
                raise MistakeError(f"got {reference}, without its broker; write {broker}.{reference}")
        service, endpoint = self.find(reference)
        if service not in self.brokers:
            broker = f"stores: {{jobs: {usual(BrokerStore).example}}}"
            raise MistakeError(f"got {reference}, which is no queue; write e.g. {broker}, and here jobs.mail")
        return service, endpoint

    def check_service(self, service: str) -> None:
        """Raises MistakesError where there is no such service."""
        if service not in self._endpoints:
            names = {*self._endpoints, *self.findings.names_removed("services")}
            self._fail(unknown("service", service, names), service)

    def _fail(self, text: str, *place: str) -> None:
        judged = self.findings.can_judge(("services", *place), ("stores", place[0]))
        raise MistakesError([Mistake((), text)] if judged else [])


class Policies:
    """Call policies merged: built-in, the network's transport, `defaults.calls`, the caller's `default`, per service,
    per endpoint, inline."""

    def __init__(
        self,
        transport: Transport | None,
        defaults: CallPolicyForm,
        callees: Callees,
        caches: Collection[str],
        findings: Findings,
        balances: Mapping[str, str] | None = None,
    ) -> None:
        """`caches`: the stores that keep answers for others. `balances`: by store, the policy that it demands."""
        self.caches, self.balances = caches, balances or {}
        self.transport = transport
        self.defaults = defaults
        self.callees = callees
        self.findings = findings
        self._checks: dict[tuple[str, str], list[tuple[int, CallPolicyForm, HealthCheck | None]]] = {}
        """By caller and callee, the health checks of calls: how narrow the policy is that says so, and which it is."""
        self._lost: dict[tuple[int, str], Lost] = {}
        self._held: set[tuple[int, str]] = set()
        """Keys of layers that hold for some calls."""
        self._layers: dict[tuple[Location, EndpointName], list[CallPolicyForm]] = {}

    def towards(
        self, name: str, caller: ServiceForm, service: str, endpoint: str, inline: CallPolicyForm
    ) -> CallPolicy:
        names = (EVERY_CALLEE, service, f"{service}.{endpoint}")
        places = [self.defaults, *map(caller.calls.get, names), inline]
        layers = [layer for layer in places if layer is not None]
        self._layers.setdefault((("services", name), (service, endpoint)), []).extend(reversed(layers))
        policy = self.merged(layers, [service], [layer for layer in places[:2] if layer is not None])
        if any("health" in layer.model_fields_set for layer in layers):
            giver = _last_with("health", layers)
            rank = max(rank for rank, layer in enumerate(places) if layer is giver)
            self._checks.setdefault((name, service), []).append((rank, giver, policy.health))
        return policy

    def checks(self, caller: str, service: str) -> list[HealthCheck | None]:
        """To be asked when all calls are known. A caller has one list of a service's instances, so the narrowest
        `health` holds for all its calls there. Several are a contradiction."""
        found = self._checks.get((caller, service), [])
        narrowest = max((rank for rank, _, _ in found), default=0)
        holding = [check for rank, _, check in found if rank == narrowest]
        for _, giver, check in found:
            text = f"another call from {caller} to {service} says how its instances are checked"
            self.findings.weigh(giver, ("health",), check in holding, text)
        return holding

    def of_source(self, name: str, form: CallPolicyForm, callees: Iterable[EndpointName]) -> CallPolicy:
        """Traffic has its own policy, and no other."""
        self._layers |= {(("traffic", name), callee): [form] for callee in callees}
        return self.merged([form], dict.fromkeys(service for service, _ in callees))

    def merged(
        self, layers: Sequence[CallPolicyForm], services: Iterable[str], wide: Sequence[CallPolicyForm] = ()
    ) -> CallPolicy:
        """The policy of some layers, the widest first, held against the services that it will be used for. Those that
        are `wide` are for many calls, and hold where they can."""
        try:
            policy, lost = merge_policies(layers, self.transport or Ideal())
        except MistakesError as error:
            self.findings.add_error(_last_with(str(error.found[0].location[0]), layers), error)
            return CallPolicy(Balance(DEFAULT_BALANCE))
        policy = replace(policy, mirror=self._mirror(policy, layers))
        self._check_cache(policy, layers)
        for service in services:
            policy = self._fitting(policy, service, layers, wide, lost)
        self._remember(layers, lost, wide)
        return policy

    def giver(self, key: str, place: Location, callee: EndpointName) -> CallPolicyForm | None:
        """Whose key holds for the calls from a service, or of a source, to an endpoint."""
        found = self._layers.get((place, callee), ())
        return next((layer for layer in found if key in layer.model_fields_set), None)

    def weigh(self) -> None:
        """To be asked when all calls are known: which keys held for none of them?"""
        for place, lost in self._lost.items():
            if place not in self._held:
                self.findings.weigh(lost.layer, (lost.key,), False, lost.reason)

    def _remember(self, layers: Sequence[CallPolicyForm], lost: Sequence[Lost], wide: Sequence[CallPolicyForm]) -> None:
        gone = {(id(of.layer), of.key): of for of in lost}
        for of in lost:
            if of.is_incomplete and not any(of.layer is layer for layer in wide):
                self.findings.add(of.layer, (of.key,), of.reason)
        self._lost |= {key: of for key, of in gone.items() if not of.is_incomplete or any(of.layer is w for w in wide)}
        self._held |= {(id(layer), key) for layer in layers for key in layer.model_fields_set} - gone.keys()

    def _fitting(
        self,
        policy: CallPolicy,
        service: str,
        layers: Sequence[CallPolicyForm],
        wide: Sequence[CallPolicyForm],
        lost: list[Lost],
    ) -> CallPolicy:
        """The policy as it can hold for a service. What was written for this service has to fit."""
        if service in self.callees.brokers and "cache" in policy.filters:
            lost.append(
                Lost(_last_with("cache", layers), "cache", "a message is no question whose answer could be kept")
            )
            policy = replace(policy, filters=_without_cache(policy.filters))
        if service in self.balances:
            if any("balance" in layer.model_fields_set for layer in layers):
                lost.append(Lost(_last_with("balance", layers), "balance", f"{service} says which server has a key"))
            policy = replace(policy, balance=Balance(self.balances[service]))
        if service in self.callees.brokers and self.callees.brokers[service].finds_its_servers:
            reason = f"the client of {service} finds its servers and connects to them by itself; remove it"
            lost += [
                Lost(layer, key, reason) for layer in layers for key in OF_SERVERS if key in layer.model_fields_set
            ]
        policy = replace(policy, balance=self._for_all_instances(policy.balance, service))
        name, text = self._wrong_length(policy.balance, service)
        if text:
            layer = _last_with("balance", layers)
            if any(layer is of for of in wide):
                lost.append(Lost(layer, "balance", text.removeprefix("got ").replace(" for ", " do not fit ", 1)))
                policy = replace(policy, balance=Balance(DEFAULT_BALANCE))
            else:
                location = ("balance", policy.balance.policy, name)
                self.findings.add(layer, location, text, ("services", service, "instances"))
        if text := self._wrong_probe(policy.health, service):
            assert policy.health is not None
            layer = _last_with("health", layers)
            if any(layer is of for of in wide):
                return replace(policy, health=replace(policy.health, endpoint=None))
            location = ("health", policy.health.system, "endpoint")
            self.findings.add(layer, location, text, ("services", service, "endpoints"))
        return policy

    def _mirror(self, policy: CallPolicy, layers: Sequence[CallPolicyForm]) -> Mirror | None:
        """Where copies of the calls go: as the calls themselves, but without retries or filters."""
        layer = next((layer for layer in reversed(layers) if "mirror" in layer.model_fields_set), None)
        if layer is None or layer.mirror is None:
            return None
        try:
            place = self.callees.find(layer.mirror.to)
        except MistakesError as error:
            self.findings.add_error(layer, error, "mirror", "to")
            return None
        plain = CallPolicy(Balance(DEFAULT_BALANCE), policy.timeout_s, transport=policy.transport)
        return Mirror(*place, layer.mirror.share, plain)

    def _check_cache(self, policy: CallPolicy, layers: Sequence[CallPolicyForm]) -> None:
        """A shared cache is one of the stores, and one that keeps answers."""
        for store in shared_caches(policy):
            if store not in self.caches:
                known = f"must be {listed(self.caches, 'or')}" if self.caches else "there is none"
                text = f"got {store}, which is no store that keeps answers; {known}"
                way = f"write e.g. stores: {{{store}: {usual(CacheStore).example}}}"
                place = ("cache", "shared", "in")
                self.findings.add(_last_with("cache", layers), place, f"{text}; {way}", ("stores", store))

    def _wrong_probe(self, health: HealthCheck | None, service: str) -> str:
        """Probes ask for an endpoint that the service has."""
        endpoints = self.callees.endpoints(service)
        if health is None or health.endpoint is None or health.endpoint in endpoints:
            return ""
        text = f"got {health.endpoint}, but {service} has no such endpoint; must be {listed(endpoints, 'or')}"
        return f"{text}; remove it to probe by a connection"

    def _for_all_instances(self, balance: Balance, service: str) -> Balance:
        """Instances that start later, and those of a new version, have the weights of the first ones, in turn."""
        sets = self.callees.sets[service]
        more = {
            name: tuple(value[number % len(value)] for count in sets for number in range(count))
            for name, value in _lists_of(balance).items()
            if len(value) in (self.callees.running[service], sets[0])
        }
        return replace(balance, params={**balance.params, **more}) if more else balance

    def _wrong_length(self, balance: Balance, service: str) -> tuple[str, str]:
        """Lists that a policy keeps by endpoint have an item for each instance; the name of one that has not."""
        count = self.callees.running[service]
        for name, value in _lists_of(balance).items():
            if len(value) != sum(self.callees.sets[service]):
                has = f"{count} instance{'s' if count > 1 else ''}"
                return name, f"got {len(value)} {name} for {service}, which has {has}; must be one for each instance"
        return "", ""


def _lists_of(balance: Balance) -> dict[str, tuple[Any, ...]]:
    """Its parameters that have an item for each instance."""
    given = {name: balance.params.get(name) for name in POLICIES[balance.policy].server_state}
    return {name: value for name, value in given.items() if isinstance(value, tuple)}


class CallerScope:
    """What the steps of one service may ask while they are resolved (`sim.model.forms.StepScope`)."""

    def __init__(
        self,
        name: str,
        caller: ServiceForm,
        callees: Callees,
        policies: Policies,
        stores: Sequence[str],
        findings: Findings,
    ) -> None:
        self.name = name
        self.caller = caller
        self.channels = Channels(name, caller, self, findings)
        self.stores = stores
        self.callees = callees
        self.policies = policies
        self.findings = findings
        self._check_calls()

    def steps(self, forms: Sequence[StepForm]) -> tuple[Any, ...]:
        result: list[Step] = []
        for form in forms:
            try:
                result += scaled_steps(self._behind_cache(form.resolve(self)), self.caller)
            except (MistakeError, MistakesError) as error:
                self.findings.add_error(form, error)
        return tuple(result)

    def _behind_cache(self, step: Step) -> Step:
        """A call whose policy has a shared cache asks that first. Raises MistakeError."""
        stores = [store for call in step.calls_made() for store in shared_caches(call.policy)]
        if not set(stores) & set(self.policies.caches):
            return step
        if not isinstance(step, Call):
            raise MistakeError("calls with a shared cache, which only the step call can use; write cache: none there")
        store, ttl_s = stores[0], step.policy.filters["cache"][0].params["ttl"]
        ask, keep = (Call(store, of, self._past_caches(store, of), True) for of in ("get", "set"))
        policy = replace(step.policy, filters=_without_cache(step.policy.filters))
        return Cached(ask, replace(step, policy=policy), keep, ttl_s or None)

    def _past_caches(self, store: str, endpoint: str) -> CallPolicy:
        policy = self.policy(store, endpoint, CallPolicyForm())
        return replace(policy, filters=_without_cache(policy.filters))

    def callee(self, reference: str) -> tuple[str, str]:
        return self.callees.find(reference)

    def queue(self, reference: str) -> tuple[str, str]:
        return self.callees.queue(reference)

    def channel(self, name: str) -> tuple[str, str, tuple[Any, ...]]:
        return self.channels.find(name)

    def policy(self, service: str, endpoint: str, inline: CallPolicyForm) -> CallPolicy:
        return self.policies.towards(self.name, self.caller, service, endpoint, inline)

    def check_store(self, store: str) -> None:
        if store in self.policies.caches and store not in self.stores:
            raise MistakeError(f"got {store}, which keeps no locks; write e.g. stores: {{locks: etcd}}, and use that")
        if store not in self.stores:
            names = {*self.stores, *self.findings.names_removed("stores")}
            way = f"add stores: {{{store}: etcd}}"
            can_judge = self.findings.can_judge(("stores", store), ("registry",))
            raise MistakesError([Mistake((), unknown("store", store, names, way))] if can_judge else [])

    def check_function(self, function: str) -> None:
        module_name, _, name = function.partition(":")
        plugins = {plugin.path.stem for plugin in loaded_plugins()}
        if module_name not in plugins:
            have = f"; loaded: {listed(sorted(plugins))}" if plugins else ""
            raise MistakeError(
                f"got {function}, but no plugin {module_name} is loaded{have}; add {PLUGIN_OPTION} {module_name}.py"
            )
        functions = [key for key, value in vars(sys.modules[module_name]).items() if callable(value)]
        if name not in functions:
            hint = suggestion(name, functions)
            raise MistakeError(
                f"got {function}, but {module_name}.py has no function {name}{hint or '; define it there'}"
            )

    def _check_calls(self) -> None:
        """Every key of `calls:` names something."""
        for reference in self.caller.calls:
            if reference == EVERY_CALLEE:
                continue
            try:
                if "." in reference:
                    self.callees.find(reference)
                else:
                    self.callees.check_service(reference)
            except MistakesError as error:
                self.findings.add_error(self.caller, error, "calls", reference)


def endpoints_of(form: ServiceForm) -> dict[str, EndpointParts]:
    """In whichever way the service has them."""
    if form.endpoints is not None:
        return dict(form.endpoints)
    if form.steps is not None:
        return {MAIN: EndpointParts(form.steps)}
    inline = [(key, getattr(form, key)) for key in INLINE if getattr(form, key) is not None]
    return {MAIN: EndpointParts(tuple(STEP_FORMS[key].model_construct(**{key: value}) for key, value in inline))}


def shared_caches(policy: CallPolicy) -> list[str]:
    """The store in which a caller keeps answers, if there is one."""
    return [use.params["in"] for use in policy.filters.get("cache", ()) if use.name == "shared"]


def _without_cache(filters: Mapping[str, tuple[Use, ...]]) -> dict[str, tuple[Use, ...]]:
    return {stage: uses for stage, uses in filters.items() if stage != "cache"}


def _last_with(key: str, layers: Sequence[CallPolicyForm]) -> CallPolicyForm:
    return next(layer for layer in reversed(layers) if key in layer.model_fields_set)


def calls_of(
    services: Sequence[Service], sources: Sequence[Source]
) -> Iterator[tuple[tuple[str, str], EndpointName, CallPolicy]]:
    """Where a caller stands in the file, which endpoint it calls, and how."""
    for service in services:
        yield from ((("services", service.name), call.callee, call.policy) for call in calls_in(service.steps))
    for source in sources:
        yield from (
            (("traffic", source.name), (target.service, target.endpoint), source.policy) for target in source.targets
        )
