"""Resolve the policy of each call from the layers that apply to it, by precedence."""

import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.errors import Location
from sim.core.words import listed
from sim.model import BalancerChoice, CallPolicy, HealthCheck, Ideal, Mirror, PluginChoice, Service, Source, Transport
from sim.model.balancing import POLICIES
from sim.model.default_health import HEALTH
from sim.model.forms import CallPolicyForm, MistakesError, merge_policies
from sim.model.forms.policy import DEFAULT_BALANCE
from sim.model.forms.policy_merging import IgnoredPolicyKey
from sim.model.policies.calls import TIME_LIMIT_KEYS
from sim.model.steps.step import EndpointName, Step, calls_in
from sim.scenario.calls.client_profiles import Callee, ProfileChoice, profile_layers
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.calls.process_pools import with_pools_of_processes
from sim.scenario.calls.retry_servers import retry_server
from sim.scenario.findings import Findings
from sim.scenario.sections.call_layers import DEFAULTS_KEY, PROFILE_LABEL, LayeredCall, PolicyBlock
from sim.scenario.sections.profiles import ProfileForm
from sim.scenario.sections.services import EVERY_CALLEE, ServiceForm
from sim.systems.stores import CacheStore, usual

SERVER_SELECTION_KEYS = ("balance", "balance_by", "locality", "subset", "stick", "transport")
"""Call-policy keys that select the server of a call and the transport to it."""


class CallPolicyResolver:
    """Merges the layers of call policies.

    From lowest to highest precedence: built-in, the network's transport, the caller's profile, `defaults.calls`, the
    caller's `default`, per service, per endpoint, inline.
    """

    def __init__(
        self,
        transport: Transport | None,
        defaults: CallPolicyForm,
        callees: EndpointDirectory,
        caches: Collection[str],
        findings: Findings,
        balances: Mapping[str, str] | None = None,
    ) -> None:
        """Create a resolver of call policies. `caches` names the cache stores; `balances` holds the balancing policy
        that each store requires."""
        names = (name for cache in caches for name in callees.names_of(cache))
        self.caches = list(dict.fromkeys([*map(callees.written_name, caches), *names]))
        self.balances = balances or {}
        self.transport = transport
        self.defaults = defaults
        self.callees = callees
        self.findings = findings
        self.profiles: Mapping[str, ProfileForm] = {}
        """The scenario's own profiles."""
        self.services: Collection[str] = ()
        """The callees that are not stores. A store is called with a client library of its own."""
        self._checks: dict[tuple[str, str], list[tuple[int, CallPolicyForm, HealthCheck | None]]] = {}
        """The health checks by (caller, callee), each with the policy block that declares it and that block's
        precedence."""
        self._lost: dict[tuple[int, str], IgnoredPolicyKey] = {}
        self._held: set[tuple[int, str]] = set()
        """The keys of call policy blocks that take effect for at least one call."""
        self._layers: dict[tuple[Location, EndpointName], list[CallPolicyForm]] = {}
        self.resolved: list[LayeredCall] = []

    def for_call(
        self, name: str, caller: ServiceForm, service: str, endpoint: str, inline: CallPolicyForm
    ) -> CallPolicy:
        callees = self.callees.names_of(service)
        names = (EVERY_CALLEE, *(key for callee in callees for key in (callee, f"{callee}.{endpoint}")))
        blocks = [
            PolicyBlock(DEFAULTS_KEY, DEFAULTS_KEY, self.defaults, is_wide=True),
            *(
                PolicyBlock(f"calls.{key}", f"services.{name}.calls.{key}", caller.calls.get(key), key == EVERY_CALLEE)
                for key in names
            ),
            PolicyBlock("the call", "", inline),
        ]
        choices = [
            ProfileChoice(block.form, block.form.profile, block.is_wide)
            for block in reversed(blocks)
            if block.form is not None and block.form.profile
        ]
        choices += [ProfileChoice(caller, caller.profile, is_wide=True)] if caller.profile else []
        of_profile = profile_layers(choices, self._callee(service), self.profiles, self.findings)
        blocks[:0] = [PolicyBlock(PROFILE_LABEL, "", layer, is_wide=True) for layer in of_profile]
        layers = [block.form for block in blocks if block.form is not None]
        self._layers.setdefault((("services", name), (service, endpoint)), []).extend(reversed(layers))
        policy, ignored = self._merge_blocks(blocks, [service])
        policy = with_pools_of_processes(policy, caller.process_count)
        self.resolved.append(LayeredCall(("services", name), (service, endpoint), policy, blocks, ignored))
        if any("health" in layer.model_fields_set for layer in layers):
            source_layer = _last_layer_with("health", layers)
            rank = max(rank for rank, block in enumerate(blocks) if block.form is source_layer)
            self._checks.setdefault((name, service), []).append((rank, source_layer, policy.health))
        return policy

    def _callee(self, service: str) -> Callee:
        store = self.callees.stores.get(service)
        return Callee(self.callees.written_name(service), service in self.services, store.kind if store else None)

    def health_checks_for(self, caller: str, service: str) -> list[HealthCheck | None]:
        """Return the health checks of a caller for a service. Call this after all calls are resolved.

        A caller has one list of a service's instances, so the most specific `health` applies to all its calls there.
        More than one result is a conflict.
        """
        found = self._checks.get((caller, service), [])
        narrowest = max((rank for rank, _, _ in found), default=0)
        holding = [check for rank, _, check in found if rank == narrowest]
        for _, layer, check in found:
            text = f"another call from {caller} to {service} already sets the health check of its instances"
            self.findings.record_setting_effect(layer, ("health",), check in holding, text)
        return holding

    def for_source(self, name: str, form: CallPolicyForm, callees: Sequence[EndpointName]) -> CallPolicy:
        """Return the call policy of a traffic source, which does not inherit from `defaults.calls` or any service."""
        of_profile: list[CallPolicyForm] = []
        for service, _ in callees if form.profile else ():
            choice = ProfileChoice(form, form.profile or "", is_wide=False)
            of_profile = profile_layers([choice], self._callee(service), self.profiles, self.findings)
        self._layers |= {(("traffic", name), callee): [form, *reversed(of_profile)] for callee in callees}
        blocks = [PolicyBlock(PROFILE_LABEL, "", layer, is_wide=True) for layer in of_profile]
        blocks.append(PolicyBlock("traffic", f"traffic.{name}", form))
        policy, ignored = self._merge_blocks(blocks, dict.fromkeys(service for service, _ in callees))
        self.resolved += [LayeredCall(("traffic", name), callee, policy, blocks, ignored) for callee in callees]
        return policy

    def _merge_blocks(
        self, blocks: Sequence[PolicyBlock], services: Collection[str]
    ) -> tuple[CallPolicy, list[IgnoredPolicyKey]]:
        """Merge blocks, from least to most specific, and validate the result for the services that it applies to.
        Return it with the keys that it ignores. Wide blocks apply only where they can."""
        layers = [block.form for block in blocks if block.form is not None]
        wide = [block.form for block in blocks if block.form is not None and block.is_wide]
        try:
            policy, lost = merge_policies(layers, self.transport or Ideal())
        except MistakesError as error:
            self.findings.add_error(_last_layer_with(str(error.found[0].location[0]), layers), error)
            return CallPolicy(BalancerChoice(DEFAULT_BALANCE)), []
        policy = _without_replaced_limits(policy, blocks)
        policy = replace(policy, mirror=self._resolve_mirror(policy, layers))
        self._check_cache(policy, layers)
        for service in services:
            policy = self._adapt_policy_to_service(policy, service, layers, wide, lost)
        if retry_server(policy) == "once":
            servers = max((self.callees.sets[name][0] for name in services), default=1)
            policy = replace(policy, _servers_to_try=servers)
        self._record_effective_keys(layers, lost, wide)
        return policy, lost

    def deciding_layer(self, key: str, place: Location, callee: EndpointName) -> CallPolicyForm | None:
        """Return the call policy block that supplies the value of `key` for the calls from a service or traffic source
        to an endpoint."""
        found = self._layers.get((place, callee), ())
        return next((layer for layer in found if key in layer.model_fields_set), None)

    def report_unused_keys(self) -> None:
        """Report the keys that applied to no call. Call this after all calls are resolved."""
        for place, lost in self._lost.items():
            if place not in self._held:
                self.findings.record_setting_effect(lost.layer, (lost.key,), False, lost.reason)

    def _record_effective_keys(
        self, layers: Sequence[CallPolicyForm], lost: Sequence[IgnoredPolicyKey], wide: Sequence[CallPolicyForm]
    ) -> None:
        gone = {(id(entry.layer), entry.key): entry for entry in lost}
        for entry in lost:
            if entry.is_incomplete and not any(entry.layer is layer for layer in wide):
                self.findings.add(entry.layer, (entry.key,), entry.reason)
        self._lost |= {
            key: entry for key, entry in gone.items() if not entry.is_incomplete or any(entry.layer is w for w in wide)
        }
        self._held |= {(id(layer), key) for layer in layers for key in layer.model_fields_set} - gone.keys()

    def _adapt_policy_to_service(
        self,
        policy: CallPolicy,
        service: str,
        layers: Sequence[CallPolicyForm],
        wide: Sequence[CallPolicyForm],
        lost: list[IgnoredPolicyKey],
    ) -> CallPolicy:
        """Return a call policy adapted to the called service. An unsuitable setting is an error only if it was written
        specifically for that service."""
        if service in self.callees.brokers and "cache" in policy.filters:
            lost.append(
                IgnoredPolicyKey(
                    _last_layer_with("cache", layers), "cache", "a published message has no response to cache"
                )
            )
            policy = replace(policy, filters=without_cache(policy.filters))
        if service in self.balances:
            if any("balance" in layer.model_fields_set for layer in layers):
                lost.append(
                    IgnoredPolicyKey(
                        _last_layer_with("balance", layers), "balance", f"{service} decides which server holds a key"
                    )
                )
            policy = replace(policy, balance=BalancerChoice(self.balances[service]))
        if service in self.callees.brokers and self.callees.brokers[service].finds_its_servers:
            reason = f"the client of {service} finds its servers and connects to them by itself; remove it"
            lost += [
                IgnoredPolicyKey(layer, key, reason)
                for layer in layers
                for key in SERVER_SELECTION_KEYS
                if key in layer.model_fields_set
            ]
            # The caller gets no bytes from such a library, only its result.
            policy = replace(policy, timeout_s=policy.attempt_limit_s, read_timeout_s=None)
        policy = replace(policy, balance=self._repeat_weights_for_all_instances(policy.balance, service))
        if mismatch := self._length_mismatch(policy.balance, service):
            name, given, expected = mismatch
            layer = _last_layer_with("balance", layers)
            if any(layer is wide_layer for wide_layer in wide):
                lost.append(IgnoredPolicyKey(layer, "balance", f"{given} do not fit {expected}"))
                policy = replace(policy, balance=BalancerChoice(DEFAULT_BALANCE))
            else:
                location = ("balance", policy.balance.policy, name)
                self.findings.add(layer, location, f"got {given} for {expected}", ("services", service, "instances"))
        if text := self._probe_error(policy.health, service):
            assert policy.health is not None
            layer = _last_layer_with("health", layers)
            if any(layer is wide_layer for wide_layer in wide):
                return replace(policy, health=replace(policy.health, endpoint=None))
            if policy.health.endpoint == HEALTH and service in self.services:  # it answers without being declared
                return policy
            location = ("health", policy.health.system, "endpoint")
            self.findings.add(layer, location, text, ("services", service, "endpoints"))
        return policy

    def _resolve_mirror(self, policy: CallPolicy, layers: Sequence[CallPolicyForm]) -> Mirror | None:
        """Return the mirror target of a policy. Mirrored calls keep the timeout and transport, but have no retries or
        filters."""
        layer = next((layer for layer in reversed(layers) if "mirror" in layer.model_fields_set), None)
        if layer is None or layer.mirror is None:
            return None
        shard_map = self.callees.shard_maps.get(name := layer.mirror.to.partition(".")[0])
        shards = tuple(zip(shard_map.shards, shard_map.data_shares().tolist(), strict=True)) if shard_map else ()
        try:
            place = self.callees.resolve_endpoint(layer.mirror.to, {name: shards[0][0] if shards else name})
        except MistakesError as error:
            self.findings.add_error(layer, error, "mirror", "to")
            return None
        balance = BalancerChoice(self.balances.get(place[0], DEFAULT_BALANCE))
        plain = CallPolicy(
            balance,
            policy.timeout_s,
            transport=policy.transport,
            read_timeout_s=policy.read_timeout_s,
            total_timeout_s=policy.total_timeout_s,
        )
        return Mirror(*place, layer.mirror.share, plain, shards)

    def _check_cache(self, policy: CallPolicy, layers: Sequence[CallPolicyForm]) -> None:
        """Check that each shared cache of a policy names a cache store."""
        for store in shared_caches(policy):
            if store not in self.caches:
                known = f"must be {listed(self.caches, 'or')}" if self.caches else "there is none"
                text = f"got {store}, which is not a cache store; {known}"
                advice = f"write e.g. stores: {{{store}: {usual(CacheStore).example}}}"
                location = ("cache", "shared", "in")
                self.findings.add(_last_layer_with("cache", layers), location, f"{text}; {advice}", ("stores", store))

    def _probe_error(self, health: HealthCheck | None, service: str) -> str:
        """Return an error message if a health check probes an endpoint that the service lacks, else ""."""
        endpoints = self.callees.endpoints(service)
        if health is None or health.endpoint is None or health.endpoint in endpoints:
            return ""
        text = f"got {health.endpoint}, but {service} has no such endpoint; must be {listed(endpoints, 'or')}"
        return f"{text}; remove it to probe by only opening a connection"

    def _repeat_weights_for_all_instances(self, balance: BalancerChoice, service: str) -> BalancerChoice:
        """Repeat per-instance weights cyclically for instances that start later or belong to a new version."""
        sets = self.callees.sets[service]
        more = {
            name: tuple(value[number % len(value)] for count in sets for number in range(count))
            for name, value in _per_instance_params(balance).items()
            if len(value) in (self.callees.running[service], sets[0])
        }
        return replace(balance, params={**balance.params, **more}) if more else balance

    def _length_mismatch(self, balance: BalancerChoice, service: str) -> tuple[str, str, str] | None:
        """Find a balancer parameter, such as weights, whose list does not have one item per instance. Return (name,
        given, expected), or None if all lists fit."""
        count = self.callees.running[service]
        for name, value in _per_instance_params(balance).items():
            if len(value) != sum(self.callees.sets[service]):
                has = f"{count} instance{'s' if count > 1 else ''}"
                return name, f"{len(value)} {name}", f"{service}, which has {has}; must be one for each instance"
        return None


def _per_instance_params(balance: BalancerChoice) -> dict[str, tuple[Any, ...]]:
    """Return the balancing parameters that have one item per instance."""
    given = {name: balance.params.get(name) for name in POLICIES[balance.policy].server_state}
    return {name: value for name, value in given.items() if isinstance(value, tuple)}


def shared_caches(policy: CallPolicy) -> list[str]:
    """Return the stores that a policy uses as shared caches."""
    return [use.params["in"] for use in policy.filters.get("cache", ()) if use.name == "shared"]


def without_cache(filters: Mapping[str, tuple[PluginChoice, ...]]) -> dict[str, tuple[PluginChoice, ...]]:
    """Return the filters of a call policy without its caches."""
    return {stage: uses for stage, uses in filters.items() if stage != "cache"}


def _without_replaced_limits(policy: CallPolicy, blocks: Sequence[PolicyBlock]) -> CallPolicy:
    """Let a `timeout` replace the time limits of the profile that it overrides, so that none of them undercuts it.

    A longer `total_timeout` stays, because it still limits the retries.
    """
    deciding = {key: rank for rank, block in enumerate(blocks) for key in TIME_LIMIT_KEYS if block.has(key)}
    overridden = {
        key
        for key, rank in deciding.items()
        if blocks[rank].label == PROFILE_LABEL and rank < deciding.get("timeout", 0)
    }
    if "read_timeout" in overridden:
        policy = replace(policy, read_timeout_s=None)
    if "total_timeout" in overridden and (policy.total_timeout_s or 0.0) <= (policy.timeout_s or math.inf):
        policy = replace(policy, total_timeout_s=None, timeout_limits_download=True)
    return policy


def _last_layer_with(key: str, layers: Sequence[CallPolicyForm]) -> CallPolicyForm:
    return next(layer for layer in reversed(layers) if key in layer.model_fields_set)


def callees_in(steps: Iterable[Step]) -> Iterator[EndpointName]:
    """Yield the endpoints that these steps call, or to which their calls are mirrored."""
    for call in calls_in(steps):
        yield call.callee
        yield from call.policy.mirrored_to


def iter_calls_with_policies(
    services: Sequence[Service], sources: Sequence[Source]
) -> Iterator[tuple[tuple[str, str], EndpointName, CallPolicy]]:
    """Yield each call and mirrored call as the caller's section and name, the called endpoint, and the policy."""
    calls = [(("services", one.name), call.callee, call.policy) for one in services for call in calls_in(one.steps)]
    calls += [(("traffic", one.name), (to.service, to.endpoint), one.policy) for one in sources for to in one.targets]
    yield from calls
    for caller, _, policy in calls:
        for mirror in policy.mirror.parts if policy.mirror else ():
            yield caller, (mirror.service, mirror.endpoint), mirror.policy
