"""A function platform, which runs one instance per concurrent request and stops instances that stay idle.

Source: the AWS Lambda Developer Guide, "Understanding Lambda function scaling" and "Lambda scaling behavior": each
concurrent request gets its own execution environment, and requests beyond the concurrency limit are throttled. The
default idle time is an assumption. The kernel routes the requests (`sim.kernel.rpc.functions`).

The first of these pages also gives "a requests per second limit" of "10 times the corresponding concurrency quota". It
names no algorithm, so a token bucket that holds one second of requests is assumed.

Messages start instances too. "Configuring scaling behavior for SQS event source mappings" gives five concurrent
invocations at first, and up to 300 more a minute; the same is assumed for the other brokers. Each instance is a
consumer with a batch size of 1, and a function that consumes has no limit on its request rate.

Departures: no limit on the scaling rate (1,000 instances in 10 s), and an attempt's `timeout` restarts after the boot.
With `per: region`, callers move to another region as soon as all hosts of their nearest one are down.
"""

__lazy_modules__ = ["sim.systems.scaling.backlog"]

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.distributions import Parameter
from sim.kernel.rpc.functions import OFF, ON, SLOT, STOPPING, function_slots, is_busy
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.kernel.state.codes import NONE
from sim.model.limits.token_bucket import TokenBucket
from sim.systems.scaling.backlog import Backlog
from sim.systems.scaling.regional_view import region_of_view
from sim.systems.scaling.scaler import Autoscaling, Scaler, register

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.model import Model, Service

REQUESTS_PER_S = 10
"""The request rate that a function admits for each unit of its concurrency limit."""
_FIRST_POLLERS, _POLLERS_PER_S = 5.0, 5.0
"""How many instances a backlog starts at once, and how many more each second."""
_POLL_S = 0.1
"""The interval at which queues are checked. A real long poll returns immediately."""
CHECKS_PER_IDLE_TIME = 20
"""How often idle instances are looked for. An instance stops up to 2 / 20 of `idle` late."""


@register
class Lambda(Scaler):
    """A function platform like AWS Lambda: a request that finds no idle instance starts one and waits for its boot.
    Beyond `max` concurrent requests, or 10 × `max` requests a second, it is rejected."""

    name = "lambda"
    parameters = {
        "min": Parameter("integer", "instances that are always warm (provisioned concurrency)", 0, at_least=0),
        "max": Parameter("integer", "the limit on instances, and so on concurrent requests", at_least=1, example="100"),
        "idle": Parameter("duration", "how long an instance stays without a request", 600.0, at_least=1.0),
    }
    min: int
    max: int
    idle: float

    @classmethod
    def objection(cls, params: Mapping[str, Any], service: Service) -> str:
        if any(
            one.how.at_once > one.how.batch_size or max(one.how.lanes, one.how.most_batches) > 1
            for one in service.consumes
        ):
            return "a function's instance handles one message at a time; remove prefetch or consumers from consume"
        if service.version is not None or service.standby is not None:
            return (
                f"a function cannot have a rollout, or nodes that are drained or added; remove those of {service.name}"
            )
        initial = max(service.counts_by_region.values()) if service.scaled_regions else len(service.instances)
        if initial > max(params["min"], 1):
            return f"a function starts with its min; remove instances, or write min: {initial}"
        return ""

    def __init__(self, cluster: Cluster, service: str, params: Mapping[str, Any]) -> None:
        self.every_s = params["idle"] / CHECKS_PER_IDLE_TIME
        super().__init__(cluster, service, params)
        tables, own = cluster.env.tables, set(cluster.instances_of(service))
        self._names = [instance.name for instance in tables.services[service].all_instances]
        self._ordinals = np.flatnonzero([name in own for name in self._names])
        """The instances of this platform: all, or those of its region."""
        row = [one.name for one in tables.model.services].index(service)
        is_first = 0 in self._ordinals  # it sets up the kernel's rows for all regions
        if is_first:
            self._add_slots(row)
        self.slots = function_slots(tables.state, row)
        if self.queues:
            self._backlog, self._allowed_starts = Backlog(cluster, service), _FIRST_POLLERS
            self.repeat(self._poll_queues, _POLL_S, "event source")
        elif is_first:
            self._add_rate_limit()
        self._last_use: dict[int, tuple[int, float]] = {}
        """For each running instance, its number of invocations and the time at which it was last seen in use."""
        for name in own:
            cluster.cold_starters[cluster.env.tables.instance_row[name]] = partial(cluster.start_instance, name)
        cluster.spares.listeners.append(self._on_instance_change)
        if self.min == 0:  # every service begins with an instance, but a function begins cold
            cluster.env.call_later(0.0, self._stop_instance, int(self._ordinals[0]))

    def _add_slots(self, row: int) -> None:
        """Tell the kernel that the service is a function, and create the records of its instances."""
        from sim.engine.tables.devices import store_in_arena  # reading a scenario needs no engine

        tables, slots = self.cluster.env.tables, np.zeros(len(self._names), SLOT)
        slots["call"] = slots["task"] = NONE
        slots["state"][: len(tables.services[self.service].instances)] = ON
        if region_of_view(self.cluster):
            self._add_regions(slots)
        tables.state.service[row].function_slots = store_in_arena(tables.state, slots.view(np.int64))

    def _add_regions(self, slots: np.ndarray) -> None:
        """Give each slot its region, and the kernel the nearest region of each caller."""
        from sim.engine.tables.devices import store_in_arena
        from sim.systems.scaling.regional_demand import home_regions

        tables, homes = self.cluster.env.tables, home_regions(self.cluster, self.service)
        numbers = {region: n for n, region in enumerate(tables.services[self.service].scaled_regions, 1)}
        slots["region"] = [numbers[region] for region in tables.model.instance_regions(self.service).values()]
        callers = [*(group.name for group, _ in reversed(tables.client_groups)), *tables.instance_row]
        table = np.array([numbers.get(homes.get(caller, ""), 0) for caller in callers], np.int64)
        slots["homes"] = store_in_arena(tables.state, table) + len(tables.client_groups)

    def _in_state(self, *states: int) -> list[int]:
        """Return the ordinals of the platform's instances that are in one of these states."""
        return [int(one) for one in self._ordinals[np.isin(self.slots["state"][self._ordinals], states)]]

    def _add_rate_limit(self) -> None:
        """Append one token bucket, which all instances of a platform share, to the service's own limits.

        The kernel expects a service's limits, and each instance's cells for them, in consecutive rows. So they are
        copied to unused rows. The bucket is outside the instances' own cells, and survives their restarts.
        """
        from sim.engine.tables.devices import check_table_capacity, store_in_arena

        tables, rate = self.cluster.env.tables, REQUESTS_PER_S * self.max
        state, hooks = tables.state, compiled_hook_addresses(TokenBucket)
        instances = [state.instance[tables.instance_row[name]] for name in self._names]
        service, bucket = state.service[instances[0].service], TokenBucket.image({"rate": rate, "burst": rate}, 1)
        services, count = state["service"][: len(tables.model.services)], int(service.limit_count)
        first_limit = int((services["limits"] + services["limit_count"]).max())
        first_cell = next(row for row, word in enumerate(state["cell"]["client"]) if not word)
        check_table_capacity("limit", first_limit + count + 1)
        check_table_capacity("cell", first_cell + (count + 1) * len(instances) + 1)
        state["limit"][first_limit:][:count] = state["limit"][service.limits :][:count]
        state.limit[first_limit + count].hook[:] = [hooks[name] for name in TokenBucket.hooks]
        service.limits, service.limit_count = first_limit, count + 1
        cells, regions = state["cell"], self.slots["region"].tolist()
        records = {region: store_in_arena(state, bucket) for region in dict.fromkeys(regions)}
        for ordinal, instance in enumerate(instances):
            row = first_cell + ordinal * (count + 1)
            cells[row:][:count] = cells[instance.cells + instance.limit :][:count]
            cells["client"][row + count] = records[regions[ordinal]]
            instance.limit = row - instance.cells

    def _on_instance_change(self, service: str, name: str, is_up: bool) -> None:
        from sim.engine.kernel_loop.loop import FUNCTION_STARTED

        if service == self.service and is_up and self._names.index(name) in self._ordinals:
            self.cluster.env.apply_control_action(FUNCTION_STARTED, self.cluster.env.tables.instance_row[name])

    def _poll_queues(self) -> None:
        """Start an instance for each message that has none, as far as the scaling rate allows."""
        self._allowed_starts = min(self._allowed_starts + _POLLERS_PER_S * _POLL_S, _FIRST_POLLERS)
        if not (wanted := self._backlog.concurrency()):
            return
        cluster, states = self.cluster, self.slots["state"]
        for ordinal in self._in_state(STOPPING):
            self._release_if_off(ordinal)
        started = (self._names[ordinal] for ordinal in self._in_state(ON))
        wanted -= sum(cluster.hosts.find_host(name).is_running or cluster.starts.is_booting(name) for name in started)
        for ordinal in self._in_state(OFF)[: max(min(wanted, int(self._allowed_starts)), 0)]:
            states[ordinal] = ON
            self._allowed_starts -= 1.0
            cluster.start_instance(self._names[ordinal])

    def look(self) -> None:
        """Stop the instances beyond `min` that have had no request for `idle`."""
        now_s, state = self.cluster.env.now, self.cluster.env.tables.state
        for ordinal in self._in_state(ON, STOPPING):
            slot = self.slots[ordinal]
            invocations, used_s = self._last_use.get(ordinal, (NONE, now_s))
            if slot.state == STOPPING:
                self._release_if_off(ordinal)
            elif is_busy(state, slot) or self.cluster.starts.is_booting(self._names[ordinal]):
                self._last_use.pop(ordinal, None)
            elif slot.invocations != invocations or (self.queues and self._is_needed_for_messages()):
                self._last_use[ordinal] = int(slot.invocations), now_s
            elif ordinal not in self._ordinals[: self.min] and now_s - used_s >= self.idle - 1e-9:
                self._stop_instance(ordinal)

    def _is_needed_for_messages(self) -> bool:
        """Return whether there is a message for each instance, even if a rebalance delays its delivery."""
        return self._backlog.concurrency() >= len(self._in_state(ON))

    def _stop_instance(self, ordinal: int) -> None:
        self.slots[ordinal].state = STOPPING
        self._last_use.pop(ordinal, None)
        self.cluster.stop_instance(self._names[ordinal])
        self.cluster.env.call_later(0.0, self._release_if_off, ordinal)

    def _release_if_off(self, ordinal: int) -> None:
        """Let requests start an instance again once it has terminated."""
        if self.slots[ordinal].state == STOPPING and self.cluster.spares.is_off(self._names[ordinal]):
            self.slots[ordinal].state = OFF


def function_services(model: Model) -> frozenset[str]:
    """Return the names of the services that run on a function platform."""
    scaled = (component for component in model.components if isinstance(component, Autoscaling))
    return frozenset(component.service for component in scaled if component.scaler.name == Lambda.name)
