"""Translate a resolved model into the kernel's tables (in compiler terms, lower it)."""

from functools import cached_property
from math import inf
from typing import Any

import numpy as np

from sim.core.compiled.addresses import address_in_python
from sim.core.compiled.draws import name_hash, stream_key
from sim.core.names import CallerName, strip_source_prefix
from sim.engine.lowering.brokers import add_brokers, add_go_channels
from sim.engine.lowering.caches import allocate_cache_tables
from sim.engine.lowering.filters import lower_filters
from sim.engine.lowering.flows import FlowTableBuilder
from sim.engine.lowering.lookups import allocate_lookup_tables
from sim.engine.lowering.lower_channels import BalancerTableBuilder
from sim.engine.lowering.lower_sources import SourceTableBuilder
from sim.engine.lowering.lower_state import fill_row
from sim.engine.lowering.lower_topology import TopologyTableBuilder
from sim.engine.lowering.references import check_references
from sim.engine.tables.devices import check_table_capacity, set_handlers, store_in_arena
from sim.engine.tables.devices import check_table_capacity as _check
from sim.engine.tables.histograms import allocate_histograms
from sim.engine.tables.lowered import CallEdge, KernelTables
from sim.engine.tables.network import add_transport, needs_transport_model
from sim.kernel.metrics import answers
from sim.kernel.rpc.filters import HIDES
from sim.kernel.state import payloads
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import set_arrays
from sim.kernel.state.tables import annex
from sim.model import CallPolicy, Endpoint, Model, Service
from sim.model.policies.clients import Ideal, Udp, first_window_bytes
from sim.model.policies.departures import WATCHING
from sim.model.steps import call
from sim.model.steps.body import BodyTransfer
from sim.model.steps.process import RunProcess
from sim.model.steps.server_cpu import cost_key, emit_entry, stated_costs

RESERVED_PREFETCH = 8192
"""Deliveries for which rows are always kept free. Further prefetch needs rows only while that many messages exist."""
ROWS_SPARE = 64

_SIZING: dict[tuple[str, ...] | None, int] = {
    None: payloads.REQUEST_GROWS,
    (): 0,
    ("request",): payloads.REQUEST_FOLLOWS,
    ("response",): payloads.RESPONSE_FOLLOWS,
    ("request", "response"): payloads.REQUEST_FOLLOWS | payloads.RESPONSE_FOLLOWS,
}


class KernelTableBuilder(TopologyTableBuilder, SourceTableBuilder, BalancerTableBuilder, FlowTableBuilder):
    """Translates a model into the kernel's tables. The methods appear in the order in which `lower` calls them."""

    # Tables

    def build_tables(self) -> KernelTables:
        self._fill_topology_rows()
        self._fill_handler_programs()
        add_go_channels(self.state, self.model, self.entries)
        self._fill_source_rows()
        self._fill_probe_edges()
        first_counter = len(self.endpoint_rows) + len(self.edges)
        self._add_counter_edges()
        for transport, row in self.transport_row.items():
            add_transport(self.state, row, transport)
        self._fill_balancer_channels()
        self._fill_call_edges()
        if self.effects:
            self.effects.fill_rules(self.edges)
            self.effects.fill_items(self.edges, self._edges_of_code())
        self._place_answer_counters()
        lower_filters(self.state, self.edges, self._iter_callers(), self.service_row, self.cells, self.model)
        queues = self.queue_row, self.deliveries, first_counter, len(self.edges), self.delivery_edges
        brokers = add_brokers(self.state, self.model, self.replication, *queues)
        self._fill_flow_rows()
        kept = (
            *allocate_cache_tables(self.state, self.edges, self.model),
            *self._enable_load_reports(),
            allocate_lookup_tables(self.state),
        )
        self.state.lookup_key = stream_key(self.model.run.seed, self.replication, "servers")
        self._fill_run_plan()
        roots = sum(edge.is_root for edge in self.edges)
        bins = allocate_histograms(len(self.endpoint_rows) + len(self.edges) + roots + 1, len(self.instances))
        data = self.distributions.data()
        set_arrays(self.state, data, bins)
        check_references(self.state, self._used_rows())
        lowered = KernelTables(
            self.state,
            address_in_python(self.state),
            self.distributions,
            data,
            bins,
            kept,
            self.model,
            self.replication,
            self.zone,
            self.edges,
            self.endpoint_rows,
            self.instance_row,
            self.node_row,
            self.disk_row,
            self.behaviours,
            [kind.name for kind in self.policy_row],
            self._channels_by_view(),
            self.probe_row,
            self.queue_row,
            brokers,
        )
        lowered.version_entries = self.version_entries
        lowered.program_steps = self.program._steps
        lowered.default_health = self._default_health
        self._mark_edges_with_windows()
        messages = annex(self.state)["edge_messages"][: len(self.edges)]
        # A proxy needs transfers to stream a large message, also between two legs of `tcp`.
        is_streamed = any(map(self._can_be_large, np.flatnonzero(messages["is_forwarded"]).tolist()))
        lowered.has_windows = is_streamed or bool(messages["has_window"].any())
        needs_packets = needs_transport_model(self.model, self.transport_row, has_windows=lowered.has_windows)
        if needs_packets or self.state.network.has_transfers:
            lowered.enable_links()
        return lowered

    def _used_rows(self) -> dict[str, int]:
        """Return the number of used rows of each table that other tables refer to."""
        S = self.state
        return {
            "stat": len(self.endpoint_rows) + len(self.edges),
            "edge": len(self.edges),
            "source": len(self.model.client_groups),
            "service": len(self.model.services),
            "instance": int(S.instance_rows),
            "node": int(S.node_rows),
            "channel": sum(len(self.balances.get(client, ())) for _, client, _ in self._iter_callers()),
            "queue": int(S.queue_count),
            "broker": int(S.brokers),
            "consumer": int(S.consumers),
        }

    def _channels_by_view(self) -> dict[str, dict[str, list[int]]]:
        """Return the load balancers (channels) that use each server list (view), keyed by client (an instance, or
        `source:NAME`) and by the list's name."""
        clients: dict[str, dict[str, list[int]]] = {}
        for host, client, row in self._iter_callers():
            for ordinal, view in enumerate(self.followed.get(client, ())):
                if view:
                    clients.setdefault(host, {}).setdefault(view, []).append(int(row["channels"]) + ordinal)
        return clients

    def _fill_handler_programs(self) -> None:
        for service in self.model.services:
            for version in service.versions:
                endpoints = self._served_endpoints(version)
                self.version_entries[id(version)] = [self._emit_handler(service, one) for one in endpoints]
            of_workers = [self._emit_handler(service, pool) for pool in service.workers]
            entries = self.version_entries[id(service)] + of_workers
            parts: tuple[Any, ...] = (*self._served_endpoints(service), *service.workers)
            self.entries |= {(service.name, part.name): entry for part, entry in zip(parts, entries, strict=True)}
            for version, instance in service.versioned_instances if service.version else ():
                set_handlers(self.state, self.instance_row[instance.name], self.version_entries[id(version)])
        self._emit_costed_entries()
        _check("step", len(self.program.rows))
        for row, fields in enumerate(self.program.rows):
            fill_row(self.state.step[row], **fields)

    def _emit_costed_entries(self) -> None:
        """Emit the rows by which calls with `server_cpu` enter their callee's handler."""
        for (service, name), costs in stated_costs(self.model).items():
            steps = next(
                one.steps for one in self.model.services[self.service_row[service]].endpoints if one.name == name
            )
            for key, cost in costs.items():
                entry = emit_entry(self.program, f"{service}.{name}", steps, self.entries[service, name], cost)
                self.costed_entries[service, name, key] = entry

    def _fill_probe_edges(self) -> None:
        for probe in self.model.probes:
            caller = CallerName(strip_source_prefix(probe.client), probe=probe.name)
            edge = CallEdge(caller, probe.service, probe.endpoint, probe.policy, "", NONE)
            self.probe_row[probe.name] = self._edge_row(edge, probe.client)

    def _edges_of_code(self) -> set[int]:
        """Return the edges of the calls that users' handlers and processes can make."""
        of_users = (entries for handler, entries in self.behaviours if isinstance(handler, str | RunProcess))
        rows = (self.program.rows[entry] for entries in of_users for entry in entries)
        return {row["a"] for row in rows if row["kind"] == call.CODE}

    def _place_answer_counters(self) -> None:
        """Give counters to each called handler whose answers can be incomplete."""
        if not self.program.with_optional_replies:
            return
        size = answers.COLUMNS * len(self.model.client_groups)
        offsets: dict[str, int] = {}
        for row, edge in enumerate(self.edges):
            handler = str(edge.callee_endpoint)
            if handler in self.program.with_optional_replies:
                offsets.setdefault(handler, size * len(offsets))
            annex(self.state)["edge_answers"][row] = offsets.get(handler, NONE)
        check_table_capacity("answer_counts", size * len(offsets))
        self.state["answer_counters"] = size * len(offsets)
        self.state["has_payloads"] |= self._has_jobs  # they tell the calls of jobs from those of requests

    def _fill_call_edges(self) -> None:
        S = self.state
        _check("edge", len(self.edges))
        _check("stat", len(self.endpoint_rows) + len(self.edges))
        S.edges = len(self.edges)
        other = len(self.endpoint_rows) + len(self.edges)
        endpoints = {
            (service.name, endpoint.name): (number, endpoint)
            for service in self.model.services
            for number, endpoint in enumerate(self._served_endpoints(service))
        }
        proxies = {one.name: one for one in self.model.services if any(each._forwarded for each in one.endpoints)}
        brokers = {service.name for service in self.model.services if service.broker is not None}
        for row, edge in enumerate(self.edges):
            to = S.edge[row]
            service = self.model.services[self.service_row[edge.service]]
            to.service = self.service_row[edge.service]
            to.endpoint, called = endpoints[edge.service, edge.endpoint]
            to.entry = self.entries[edge.service, edge.endpoint]
            if cost := cost_key(edge.policy):
                to.entry = self.costed_entries[edge.service, edge.endpoint, cost]
            to.hooks = HIDES if service.has_canaries else 0
            to.channel, to.slo = edge.channel, edge.slo_s
            to.request_bytes, to.response_bytes = called.request_bytes, called.response_bytes
            annex(S)["edge_sizing"][row] = _SIZING[called._unsized]
            self._fill_edge_messages(row, edge.policy, called)
            messages = annex(S)["edge_messages"][row]
            messages["streams_uploads"] = service.streams_uploads and "request" in called._forwarded
            # A broker sends a delivery again by its own rules.
            messages["resends"] = isinstance(edge.policy.transport, Ideal) and edge.client not in brokers
            to.about, to.asks, to.ttl = edge.about, edge.asks, edge.ttl_s
            if (protection := edge.protection) is not None:
                to.jitter, to.retention = protection.jitter, protection.retention_s
                to.stale_while_revalidate = protection.stale_while_revalidate_s
                to.stale_if_error = protection.stale_if_error_s
            if edge.block_bytes:
                to.about = edge.about if edge.asks else row
                to["response_bytes" if edge.asks else "request_bytes"] = edge.block_bytes
            elif edge.about != NONE:
                to["response_bytes" if edge.asks else "request_bytes"] = S.edge[edge.about].response_bytes
            to.stat, to.other_bins = len(self.endpoint_rows) + row, NONE
            if edge.is_root:
                to.other_bins = other
                other += 1
            to.mirror = NONE
            if edge.policy.mirror is not None:
                mirrors = self._mirror_edges(edge, edge.policy.mirror)
                to.mirror, to.mirror_share = mirrors[0], edge.policy.mirror.share
                to.mirror_routes = 1 + store_in_arena(S, np.array(mirrors)) if len(mirrors) > 1 else 0
            self._fill_call_policy(to, edge.policy)
            if edge.client in proxies:
                self._fill_forwarded_edge(row, edge.policy, proxies[edge.client])
            if edge.client not in brokers:  # a delivery is fetched by the broker's client library
                to.max_request_bytes = service.max_request_bytes or 0.0
            if service.when_caller_leaves in WATCHING and not isinstance(edge.policy.transport, Udp):
                to.is_watched = 1
                to.recalls |= not edge.policy.leaves_silently

    def _fill_edge_messages(self, row: int, policy: CallPolicy, endpoint: Endpoint) -> None:
        """Write how large the messages of a call edge can be, and how fast they may travel."""
        messages = annex(self.state)["edge_messages"][row]
        for column, sizes in ("request_sizes", endpoint._request_sizes), ("response_sizes", endpoint._response_sizes):
            messages[column] = 1 + self.distributions.add(sizes)
        messages["is_unbuffered"] = BodyTransfer(is_upload=True) in endpoint.steps[:1]
        if policy.bandwidth_bps is not None:
            messages["max_rate"] = policy.bandwidth_bps / 8.0
            self.state.network.has_transfers = 1

    def _fill_forwarded_edge(self, row: int, policy: CallPolicy, proxy: Service) -> None:
        """Write how a proxy streams its call's messages. Once a response begins, its `timeout` limits each silence."""
        messages = annex(self.state)["edge_messages"][row]
        messages["is_forwarded"] = 1
        if not self._can_be_large(row):
            return
        messages["proxy_buffer"] = proxy.proxy_buffer_bytes or 0.0
        if policy.timeout_s is not None and not policy.timeout_limits_download:
            messages["has_first_byte_timeout"] = self.state.read_timeouts = 1
            self.state.edge[row].read_timeout = policy.attempt_limit_s

    def _mark_edges_with_windows(self) -> None:
        """Mark the calls of the default transport to services that can have a message beyond the first window. Small
        messages on such a path keep its window open; all others stay cheap."""
        messages = annex(self.state)["edge_messages"]
        with_large_messages = {edge.service for row, edge in enumerate(self.edges) if self._can_be_large(row)}
        for row, edge in enumerate(self.edges):
            is_ideal = isinstance(edge.policy.transport, Ideal)
            messages["has_window"][row] = is_ideal and edge.service in with_large_messages

    @cached_property
    def _has_processes(self) -> bool:
        """Whether users' code decides the sizes of some messages."""
        return any(one._unsized is not None for service in self.model.services for one in service.endpoints)

    def _can_be_large(self, row: int) -> bool:
        """Return whether a message of a call edge can exceed its first window."""
        edge, messages = self.state.edge[row], annex(self.state)["edge_messages"][row]
        has_content = self._has_processes and annex(self.state)["edge_sizing"][row]
        varies = messages["request_sizes"] or messages["response_sizes"] or has_content
        first_bytes = first_window_bytes(self.edges[row].policy.transport)
        return bool(varies or max(edge.request_bytes, edge.response_bytes) > first_bytes)

    def _fill_call_policy(self, to: Any, policy: CallPolicy) -> None:
        to.timer = NONE
        to.deadline = inf if policy.deadline_s is None else policy.deadline_s
        to.read_timeout, to.total_timeout = policy.read_timeout_s or 0.0, policy.total_timeout_s or 0.0
        to.max_response_bytes = policy.max_response_bytes or 0.0
        self.state.deadlines |= policy.call_limit_s is not None
        self.state.read_timeouts |= policy.read_timeout_s is not None
        to.recalls, to.by_connection = policy.recalls, policy.by_connection
        to.in_transaction = policy.in_transaction
        if policy.table:
            to.table = name_hash(policy.table)
        if policy.timeout_s is not None:
            to.timeout = policy.timeout_s
            each = len(self.drifts)
            to.timer = self.timers.setdefault(policy.timeout_s, len(self.timers)) * each
            _check("timer", len(self.timers) * each)
            for end in ("head", "tail"):
                self.state.timer[end][to.timer : to.timer + each] = NONE

    def _fill_run_plan(self) -> None:
        S, run = self.state, self.model.run
        rows = self.distributions.rows()
        _check("distribution", len(rows))
        S.distribution[: len(rows)] = rows
        S.cohort_start, S.cohort_end = run.warmup_s, run.duration_s
        S.in_flight_limit, S.depth_limit = run.max_in_flight, run.depth_limit
        S.record_share = {"none": 0.0, "sample": run.record_share, "all": 1.0}[run.record]
        widest = max((int(row.get("c", 0)) for row in self.program.rows), default=0)
        at_once = int(S.consumer["prefetch"][: int(S.consumers)].sum())
        probed = int(S.service["instance_count"].max()) if S.reports else 0
        in_advance = int(S.transport["least_open"][: len(self.transport_row)].max())
        S.reserve = max(int(S.reserve), widest, min(at_once, RESERVED_PREFETCH), probed, in_advance) + ROWS_SPARE
        S.extra_prefetch = max(at_once - RESERVED_PREFETCH, 0)


def build_kernel_tables(model: Model, replication: int) -> KernelTables:
    """Return the kernel's tables for one replication of a model.

    Raises DsimError if the model does not fit the tables, and PluginError if a policy does not compile.
    """
    lowering = KernelTableBuilder(model, replication)
    try:
        return lowering.build_tables()
    finally:
        del lowering.program  # break the reference cycle, which would keep the tables until the next garbage collection
