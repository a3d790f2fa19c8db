"""Resolve the steps of one caller: its calls, with their endpoints and policies."""

import math
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from inspect import isgeneratorfunction
from typing import Any

from sim.core.distributions import Constant, Distribution
from sim.core.distributions.composed import Scaled
from sim.core.errors import InputProblem
from sim.core.plugins import PLUGIN_OPTION, loaded_plugins
from sim.core.user_code import definitions, install
from sim.core.words import listed
from sim.model import CallPolicy, EventLoop, Ideal, Instance, Node, Tcp, Threads
from sim.model.forms import CallPolicyForm, Form, MistakeError, MistakesError, StepForm
from sim.model.forms.base import suggestion, unknown
from sim.model.policies.cache_protection import CacheProtection
from sim.model.reporting import waits
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedSettingsForm
from sim.model.steps.call import Call
from sim.model.steps.cpu import Cpu, CpuForm
from sim.model.steps.effects.base import store_call
from sim.model.steps.held_connection import HeldConnection, connection_timeout_s, session_policy
from sim.model.steps.io import Io, IoForm, IoRemainder
from sim.model.steps.items import PerItem
from sim.model.steps.protected_cache import ProtectedCached
from sim.model.steps.server_cpu import CallCost
from sim.model.steps.step import Step
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.scenario.calls.cached_blocks import CachedBlockResolver
from sim.scenario.calls.calls import CallPolicyResolver, shared_caches, without_cache
from sim.scenario.calls.channels import ChannelResolver
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.calls.keys import KeyResolver
from sim.scenario.calls.processes import ProcessResolver
from sim.scenario.calls.regions import RegionResolver
from sim.scenario.calls.server_cpu import ServerCpuResolver
from sim.scenario.calls.shards import ShardResolver
from sim.scenario.findings import Findings
from sim.scenario.sections.services import EVERY_CALLEE, ServiceForm
from sim.systems.sharding.steps import Decision


class CallerScope:
    """The context in which the steps of one service are resolved (`sim.model.forms.StepScope`)."""

    def __init__(
        self,
        name: str,
        caller: ServiceForm,
        callees: EndpointDirectory,
        policies: CallPolicyResolver,
        stores: Sequence[str],
        findings: Findings,
        databases: Sequence[str] = (),
        contention: float = 1.0,
        cpu_wait: float = 0.0,
        *,
        costs: ServerCpuResolver,
        regions: RegionResolver,
    ) -> None:
        self._costs, self.regions = costs, regions
        self.contention, self.cpu_wait = contention, cpu_wait
        self.name = name
        self._databases = databases
        self._open_transactions: list[str] = []
        self._held_connections: list[str] = []
        """The databases to which an enclosing `transaction` or `idempotent` step holds a connection."""
        self.caller = caller
        self.channels = ChannelResolver(name, caller, self, findings)
        self.stores = stores
        self.callees = callees
        self.policies = policies
        self.findings = findings
        self._shards = ShardResolver(self, callees, findings)
        self._keys = KeyResolver(self, callees, self._shards)
        self.processes = ProcessResolver(self)
        self._blocks = CachedBlockResolver(name, self, callees, policies.caches)
        self._check_calls()

    def steps(self, forms: Sequence[StepForm]) -> tuple[Any, ...]:
        result: list[Step] = []
        for form in forms:
            try:
                step = self.regions.resolve(form, self._resolve_step)
                result += scaled_steps(step, self.caller, self.contention, self.cpu_wait)
                result += self._item_costs(form)
            except (MistakeError, MistakesError) as error:
                self.findings.add_error(form, error)
        return tuple(result)

    def _resolve_step(self, form: StepForm) -> Step:
        return self._keys.resolve(form, lambda one: self._wrap_with_shared_cache(one.resolve(self)))

    def _item_costs(self, form: StepForm) -> Iterator[PerItem]:
        """Yield the steps for the key `each`, which is scaled and split like the time beside it."""
        if isinstance(form, CpuForm | IoForm) and form.each:
            one = (Cpu if isinstance(form, CpuForm) else Io)(Constant(form.each))
            for step in scaled_steps(one, self.caller, self.contention, self.cpu_wait):
                assert isinstance(step, Cpu | Io)
                yield PerItem(step.work.mean(), True) if isinstance(step, Cpu) else PerItem(step.wait.mean(), False)

    def _wrap_with_shared_cache(self, step: Step) -> Step:
        """Wrap a call whose policy has a shared cache, so that it reads the cache first. Raises: MistakeError."""
        stores = [store for call in step.calls_made() for store in shared_caches(call.policy)]
        if not set(stores) & set(self.policies.caches):
            return step
        if not isinstance(step, Call):
            raise MistakeError(
                "makes calls with a shared cache, which only a call step can use; write cache: none there"
            )
        return self.regions.on_copy(stores[0], lambda copy: self.on_shard(copy, partial(self._cached_call, step)))

    def _cached_call(self, step: Call, store: str) -> Step:
        params = step.policy.filters["cache"][0].params
        ask, keep = (Call(store, operation, self.direct_policy(store, operation), True) for operation in ("get", "set"))
        policy = replace(step.policy, filters=without_cache(step.policy.filters), from_region=self.regions.branch)
        parts = ask, replace(step, policy=policy), keep, params["ttl"] or None
        protection = CacheProtection.from_parameters(params)
        return Cached(*parts) if protection is None else ProtectedCached(*parts, protection)

    def cached_block(self, form: CachedSettingsForm) -> Step:
        return self._blocks.resolve(form)

    def with_server_cpu(self, call: Call, work: Distribution, form: Form, each_s: float = 0.0) -> Call:
        return self._costs.resolve(call, CallCost(work, each_s), form)

    def direct_policy(self, store: str, endpoint: str) -> CallPolicy:
        policy = self.policy(store, endpoint, CallPolicyForm())
        return replace(policy, filters=without_cache(policy.filters))

    def callee(self, reference: str) -> tuple[str, str]:
        return self.callees.resolve_endpoint(reference, self._shards.chosen)

    def shards_of(self, name: str) -> tuple[str, ...]:
        return self.callees.shard_maps[name].shards if name in self.callees.shard_maps else ()

    def on_shard(self, name: str, step_for: Callable[[str], Step]) -> Step:
        return self._shards.by_key(name, step_for)

    def decision_steps(self, store: str) -> tuple[Step, ...]:
        decisions = tuple(Decision(store_call(self, shard, "write")) for shard in self.shards_of(store))
        return decisions or (store_call(self, store, "write"),)

    def fan_out(self, form: Any) -> Step:
        return self._shards.fan_out(form)

    def queue(self, reference: str) -> tuple[str, str]:
        return self.callees.resolve_queue(reference)

    def check_job(self, broker: str, queue: str, job: str) -> None:
        self.callees.check_job(broker, queue, job)

    def channel(self, name: str) -> tuple[str, str, tuple[Any, ...]]:
        outer = self._open_transactions, self._held_connections
        self._open_transactions, self._held_connections = [], []  # a channel's workers are outside transactions
        try:
            with self._keys.using("", {}), self.regions.inside(""):
                return self.channels.resolve_channel(name)
        finally:
            self._open_transactions, self._held_connections = outer

    def policy(self, service: str, endpoint: str, inline: CallPolicyForm) -> CallPolicy:
        policy = self.policies.for_call(self.name, self.caller, service, endpoint, inline)
        if self.regions.branch:
            policy = replace(policy, from_region=self.regions.branch)
        if table := self._keys.table_in(service):
            policy = replace(policy, table=table)
        if service not in self.connected_stores:
            return policy
        held = self.policies.for_call(self.name, self.caller, service, "write", CallPolicyForm()).filters.get("limit")
        if held and policy.filters.get("limit") == held:  # it would wait for the slot of its own transaction
            policy = replace(policy, filters={stage: one for stage, one in policy.filters.items() if stage != "limit"})
        has_replicas = any(one.role for one in self.callees.stores[service].endpoints())
        if endpoint in ("read_stale", "read_nearest") and (
            has_replicas or not _has_pool(policy)
        ):  # else it would wait likewise
            return policy
        return replace(policy, transport=Ideal(), by_connection=False, in_transaction=True)

    @property
    def connected_stores(self) -> tuple[str, ...]:
        """The databases to which an enclosing step holds a connection."""
        return *self._open_transactions, *self._held_connections

    def on_one_connection(self, store: str, resolve: Callable[[], Step]) -> Step:
        write = self.policy(store, "write", CallPolicyForm())
        if store in self.connected_stores or not (_has_pool(write) or write.filters.get("limit")):
            return resolve()
        self._held_connections.append(store)
        try:
            step = resolve()
        finally:
            self._held_connections.pop()
        begin = Call(store, TRANSACTION_ENDPOINT, session_policy(write))
        return HeldConnection(store, begin, connection_timeout_s(write), (step,))

    def is_cache(self, store: str) -> bool:
        return store in self.policies.caches

    def has_transactions(self, store: str) -> bool:
        return store in self._databases

    def transaction_steps(self, store: str, forms: Sequence[StepForm]) -> tuple[tuple[Any, ...], bool]:
        self._open_transactions.append(store)
        steps = self.steps(forms)
        self._open_transactions.pop()
        return steps, store in self._open_transactions

    def check_store(self, store: str) -> None:
        if store in self._databases:
            text = f"got {store}, a database, whose locks end with their transactions"
            raise MistakeError(f"{text}; write e.g. stores: {{locks: etcd}}, and use that")
        if store not in self.stores and (store in self.policies.caches or self.callees.is_declared(store)):
            raise MistakeError(
                f"got {store}, which does not support locks; write e.g. stores: {{locks: etcd}}, and use that"
            )
        if store not in self.stores:
            names = {*self.stores, *self.findings.unreadable_entries("stores")}
            advice = f"add stores: {{{store}: etcd}}"
            can_judge = self.findings.can_judge(("stores", store), ("registry",))
            raise MistakesError([InputProblem((), unknown("store", store, names, advice))] if can_judge else [])

    def check_function(self, function: str) -> None:
        if function in definitions:
            return
        module_name, _, name = function.partition(":")
        if module_name == "__main__":  # the script or notebook itself
            handler = getattr(sys.modules[module_name], name, None)
            if not isgeneratorfunction(handler) or handler.__module__ != module_name:
                raise MistakeError(f"got {function}, but the script has no generator function {name}; define it first")
            install(function, handler)
            return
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
        """Check that every key of `calls:` names a service or an endpoint."""
        first_shards = {name: one.shards[0] for name, one in self.callees.shard_maps.items()}
        for name, copies in self.callees.copies.items():
            first_copy = next(iter(copies.values()))
            first_shards[name] = first_shards.get(first_copy, first_copy)
        for reference in self.caller.calls:
            if reference == EVERY_CALLEE or reference in first_shards:
                continue
            try:
                if "." in reference:
                    self.callees.resolve_endpoint(reference, first_shards)
                else:
                    self.callees.check_service(reference)
            except MistakesError as error:
                self.findings.add_error(self.caller, error, "calls", reference)


def _has_pool(policy: CallPolicy) -> bool:
    return isinstance(policy.transport, Tcp) and policy.transport.max_connections is not None


def scaled_steps(step: Step, service: ServiceForm, contention: float = 1.0, cpu_wait: float = 0.0) -> tuple[Step, ...]:
    """Return the steps that replace one step after `cpu_scale`, `io_scale` and `cpu_share` are applied: the step
    itself, a scaled copy, or a CPU step and a wait that share one random draw. `contention` multiplies CPU
    time only, and `cpu_wait` adds that share of the CPU time to the wait."""
    if isinstance(step, Cpu):
        duration, scale, share = step.work, service.cpu_scale, 1.0
    elif isinstance(step, Io):
        duration, scale, share = step.wait, service.io_scale, 0.0
    else:
        return (step,)
    if service.cpu_share is not None:
        share = service.cpu_share
    if share == 1.0 and not cpu_wait:
        return (Cpu(_scale_duration(duration, scale * contention), step.draw),)
    if share == 0.0:
        return (Io(_scale_duration(duration, scale), step.draw),)
    work = _scale_duration(duration, scale * share * contention)
    wait = _scale_duration(duration, scale * (1.0 - share + share * cpu_wait))
    return Cpu(work, step.draw), IoRemainder(wait, step.draw, waits.CORE if share == 1.0 else waits.IO)


def contention_factor(service: ServiceForm, instances: Sequence[Instance], nodes: Mapping[str, Node]) -> float:
    """Return the factor by which `core_contention` lengthens the CPU steps of a service, judged by its first
    instance."""
    if service.core_contention is None or not instances or isinstance(service.concurrency, EventLoop):
        return 1.0
    return service.core_contention.factor(min(_cores_and_workers(service, instances[0], nodes)))


def cpu_wait_factor(service: ServiceForm, instances: Sequence[Instance], nodes: Mapping[str, Node]) -> float:
    """Return the wait that `cpu_wait` adds to a service's CPU steps, as a share of them."""
    if not service.cpu_wait or not instances or isinstance(service.concurrency, EventLoop):
        return 0.0
    return service.cpu_wait * competing_share(*_cores_and_workers(service, instances[0], nodes))


def competing_share(cores: float, workers: float) -> float:
    """Return the share of `cpu_wait` that applies. Nobody waits beside an idle core if there is only one core, or one
    for each worker."""
    return max(1.0 - cores / workers, 0.0) if cores > 1.0 else 0.0


def _cores_and_workers(service: ServiceForm, instance: Instance, nodes: Mapping[str, Node]) -> tuple[float, float]:
    limits = instance.cores, nodes[instance.node].cores, instance.scheduler.at_once if instance.scheduler else None
    workers = service.concurrency.workers if isinstance(service.concurrency, Threads) else math.inf
    return min(filter(None, limits)), workers


def _scale_duration(duration: Distribution, factor: float) -> Distribution:
    return duration if factor == 1.0 else Scaled(duration, factor)
