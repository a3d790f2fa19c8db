"""Write the flows of background work into the kernel's tables: their counters, and the collectors of their batches."""

import numpy as np

from sim.core.names import BacklogName, CallerName, Endpoint, FlowName
from sim.engine.lowering.lower_state import TableBuilderState
from sim.engine.tables.devices import check_table_capacity, store_in_arena
from sim.engine.tables.lowered import CallEdge
from sim.kernel.messaging import jobs
from sim.kernel.messaging.queues import QUEUES, handle_queue_operation
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex
from sim.model import BalancerChoice, CallPolicy, ChannelWorkerPool, Service
from sim.model import Endpoint as Handler
from sim.model.jobs import ItemBatch
from sim.model.reporting.flows import channel_flow, message_flows, relay_flow
from sim.model.steps.effects.outbox import relay_endpoints
from sim.model.steps.items import emit_job_instruction

UNUSED = CallPolicy(BalancerChoice("round_robin"))
"""The policy of the edges that only count."""


class FlowTableBuilder(TableBuilderState):
    """Adds the edges that count background work, and tells jobs and batches where they belong."""

    def _emit_handler(self, service: Service, part: Handler | ChannelWorkerPool) -> int:
        """Emit the instructions of an endpoint or of channel workers, and return the first one's row."""
        entry = len(self.program.rows)
        if isinstance(part, ChannelWorkerPool):
            batches = [part.batch]
        else:
            batches = [one.how.batch for one in service.consumes if part.name in one.endpoints]
        if any(batches):
            for instruction in (jobs.JOIN, jobs.RUN, jobs.FINISH, jobs.DUE):
                emit_job_instruction(self.program, instruction, optional=1)
        elif batches:
            emit_job_instruction(self.program, jobs.START)
        self.program.emit_handler(f"{service.name}.{part.name}", part.steps)
        return entry

    def _add_counter_edges(self) -> None:
        """If the model has background work, add the edges that only count: the completions of each traffic class, the
        messages of each backlog, and the items of each flow."""
        self._relays = relay_endpoints(self.model.services) if self.effects else []
        self._has_jobs = bool(self.queue_row or self._relays or any(one.workers for one in self.model.services))
        self._done_edges, self._flow_edges = list[int](), dict[FlowName, int]()
        self._job_flows: list[list[int]] = []
        if not self._has_jobs:
            return
        for source in self.model.sources:
            to = Endpoint(source.targets[0].service, source.targets[0].endpoint)
            self._done_edges.append(self._counter_edge("done", source.name, CallerName(source.name), to))
        for name in self.queue_row:
            queue = BacklogName.parse(name).queue
            self._counter_edge("queue", name, CallerName(*queue), queue)
        flows = message_flows(self.model.services)
        for name in self.queue_row:
            queue = BacklogName.parse(name).queue
            edges = [self._flow_edge(flow, "delivery", name, queue) for flow in flows.get(name, ())]
            self._job_flows.append(edges or [self._counter_edge("delivery", name, CallerName(*queue), queue)])
        for service in self.model.services:
            for flow in (
                channel_flow(service.name, one, pool.name) for pool in service.workers for one in pool.channels
            ):
                self._flow_edge(flow, "flow", str(flow), Endpoint(service.name, service.endpoints[0].name))
        for relay in self._relays:
            self._flow_edge(relay_flow(relay), "flow", str(relay_flow(relay)), relay)

    def _counter_edge(self, counts: str, name: str, caller: CallerName, to: Endpoint, flow: str = "") -> int:
        self.edges.append(CallEdge(caller, *to, UNUSED, name, 0, counts=counts, flow=flow))
        return len(self.edges) - 1

    def _flow_edge(self, flow: FlowName, counts: str, name: str, to: Endpoint) -> int:
        if flow not in self._flow_edges:
            self._flow_edges[flow] = self._counter_edge(counts, name, CallerName(*to), to, str(flow))
        return self._flow_edges[flow]

    def _fill_flow_rows(self) -> None:
        """Link the filled rows of edges, queues, consumers and channels to their flows."""
        if not self._has_jobs:
            return
        S, flows = self.state, annex(self.state)["flow"][: len(self.edges)]
        S.queues, S.jobs_unit = QUEUES.address(handle_queue_operation), jobs.JOBS.address(jobs.handle_job_operation)
        flows["counted_at"], flows["first_collector"], self._collectors = NONE, NONE, 0
        for row, (_, number) in enumerate(self.model.client_groups):
            S.source[row].done = S.edge[self._done_edges[number]].stat
        for number, job_flows in enumerate(self._job_flows):
            S.queue[number].flows = store_in_arena(S, np.array(job_flows))
        for row, edge in enumerate(self.edges):
            if not edge.counts and edge.callee_endpoint in self._relays:
                flows[row]["counted_at"] = self._flow_edges[relay_flow(edge.callee_endpoint)]
        self._fill_job_kinds()
        for service in self.model.services:
            self._fill_delivery_flows(service)
            self._fill_channel_flows(service)

    def _fill_job_kinds(self) -> None:
        """Give each edge that publishes a named kind of job the ordinal of that kind."""
        kinds = {
            (one.broker, one.queue): [job for job, _ in one.jobs]
            for service in self.model.services
            for one in service.consumes
        }
        for row, edge in enumerate(self.edges):
            if edge.policy.job in kinds.get(edge.callee_endpoint, ()):
                self.state.edge[row].job = 1 + kinds[edge.callee_endpoint].index(edge.policy.job)

    def _fill_delivery_flows(self, service: Service) -> None:
        backlogs = list(self.queue_row) if service.consumes else []
        for one in (one for one in service.consumes if one.backlog(service.name) in self.queue_row):
            job_flows = self._job_flows[backlogs.index(one.backlog(service.name))]
            edges = self.delivery_edges(service, one)
            for edge, flow in dict(zip(edges, job_flows, strict=True)).items():
                row = annex(self.state)["flow"][edge]
                row["counted_at"], row["lanes"] = flow, one.how.lanes
                if one.how.batch:
                    count = one.how.lanes * len(service.all_instances)
                    row["first_collector"] = self._add_collectors(one.how.batch, count, one.how.most_batches)

    def _fill_channel_flows(self, service: Service) -> None:
        S = self.state
        for instance in service.all_instances if service.workers else ():
            row = int(S.instance[self.instance_row[instance.name]].go_channels)
            for pool in service.workers:
                collector = self._add_collectors(pool.batch, 1, 0) if pool.batch else NONE
                for channel in pool.channels:
                    S.go_channel[row].flow = self._flow_edges[channel_flow(service.name, channel, pool.name)]
                    S.go_channel[row].collector = collector
                    row += 1

    def _add_collectors(self, batch: ItemBatch, count: int, most_running: int) -> int:
        """Add `count` collectors, and return the row of the first."""
        S, first = self.state, self._collectors
        self._collectors += count
        check_table_capacity("collector", self._collectors)
        rows = annex(S)["collector"][first : self._collectors]
        rows["size"], rows["wait"], rows["most_running"] = batch.size, batch.wait_s, most_running
        S.has_payloads, S.reserve = 1, max(int(S.reserve), batch.size)
        return first
