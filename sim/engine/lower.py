"""From the machine model to the kernel's tables."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import inf
from typing import Any

import numpy as np

from sim.balancing.policy import POLICIES
from sim.compiled.addresses import address_in_python
from sim.compiled.draws import draw, stream_key
from sim.distributions import Distribution, DistributionTable
from sim.engine import devices
from sim.engine.brokers import add_brokers, add_pipes, add_places, pipes_of
from sim.engine.caches import lower_caches
from sim.engine.devices import check_room as _check
from sim.engine.devices import store
from sim.engine.filters import Template, lower_filters
from sim.engine.groups import add_groups
from sim.engine.histograms import new_bins
from sim.engine.lookups import make_room, reserve_table
from sim.engine.lowered import Edge, Lowered
from sim.engine.references import check_references
from sim.engine.wires import add_transport, needs_wire
from sim.errors import DsimError
from sim.kernel.codes import EVENT_LOOP, GOROUTINES, NONE, TCP, THREADS
from sim.kernel.filters import HIDES
from sim.kernel.hooked import Hooked, addresses
from sim.kernel.hooks import set_array, set_arrays
from sim.kernel.metric_tables import REPORT, VITALS
from sim.kernel.reports import REPORTS, reports
from sim.kernel.tables import CAPACITY, new_state
from sim.limits.limit import LIMITS
from sim.model import Balance, CallPolicy, Crowd, EventLoop, Ideal, Mirror, Model, Service, Source, Threads, Transport
from sim.names import Backlog, Call, Caller, Endpoint, client_of
from sim.steps.program import Program
from sim.traffic import Closed, Trace, lower_arrivals
from sim.traffic.keys import bits_of_labels

ROWS_SPARE = 64
UNUSED = CallPolicy(Balance("round_robin"))
EMPTY = "top", "queue_head", "queue_tail", "loop_head", "loop_tail", "first_resident", "last_resident"
"""Lists of an instance."""


class Lowering:
    """Fills the tables; the methods run in the order in which `lower` calls them."""

    def __init__(self, model: Model, replication: int) -> None:
        self.model = model
        self.replication = replication
        self.state = new_state()
        self.laws = DistributionTable()
        self.program = Program(self)
        self.edges: list[Edge] = []
        self.edge_rows: dict[str, dict[str, int]] = {}
        self.behaviours: list[tuple[Any, list[int]]] = []
        self.cells: dict[str, list[Template]] = {}
        self.shared_cells: dict[tuple[str, str], int] = {}
        self.limits = 0
        self.limit_cells: dict[str, int] = {}
        self.entries: dict[tuple[str, str], int] = {}
        self.new_entries: dict[tuple[str, str], int] = {}
        self.zone = {name: row for row, name in enumerate(self._zones())}
        self.node_row = {node.name: row for row, node in enumerate(model.nodes)}
        self.service_row = {service.name: row for row, service in enumerate(model.services)}
        self.instances = [seat for service in model.services for seat in service.seats]
        self.spare = {instance.name for service in model.services for instance in service.spare}
        self.instance_row = {instance.name: row for row, (_, instance) in enumerate(self.instances)}
        self.disk_row: dict[str, int] = {}
        self.queue_row: dict[str, int] = {}
        self.deliveries: dict[str, list[int]] = {}
        self.first_instance: dict[str, int] = {}
        self.endpoint_rows: list[tuple[str, str]] = []
        self.channel_of: dict[str, dict[tuple[str, str, str, int, bool, str], int]] = {}
        self.balances: dict[str, list[tuple[str, Balance, int, bool]]] = {}
        self.views = {(s.name, e.name): f"{s.name}/{e.role}" for s in model.services for e in s.endpoints if e.role}
        self.brokers = {service.name for service in model.services if service.broker is not None}
        """They look nobody up: consumers connect to them."""
        self.followed: dict[str, list[str]] = {}
        """By client, the view that each of its channels follows; empty: none."""
        self.probe_row: dict[str, int] = {}
        self.policy_row: dict[str, int] = {}
        self.templates: dict[tuple[str, str, str], Template] = {}
        self.timers: dict[float, int] = {}
        self.drifts = list(dict.fromkeys([0.0, *(node.clock.drift for node in model.nodes if node.clock is not None)]))
        self.state.drifts = len(self.drifts) > 1
        self.transport_row: dict[Transport, int] = {Ideal(): 0}
        self.pools = 0
        self.other_crowds = len(model.sources)

    def _zones(self) -> list[str]:
        named = [node.site for node in self.model.nodes] + [site for s in self.model.sources for site in s.sites]
        named += [zone for pair in self.model.network.links for zone in pair]
        return sorted(set(named))

    # What `Program` asks for

    def distribution(self, distribution: Distribution) -> int:
        return self.laws.add(distribution)

    def edge(self, call: Any, caller: str, **cached: Any) -> int:
        who = Caller(*Endpoint.read(caller))
        return self._edge(Edge(who, call.service, call.endpoint, call.policy, "", NONE, **cached), who.client)

    def cell(self, kind: type[Hooked], params: Mapping[str, Any], service: str = "") -> int:
        service = service or Endpoint.read(self.program.endpoint).service
        of = self.cells.setdefault(service, [])
        record = getattr(kind, "record", "")
        if record and (service, record) in self.shared_cells:
            return self.shared_cells[service, record]
        of.append(Template.of(self.state, kind, params, 1))
        if record:
            self.shared_cells[service, record] = len(of) - 1
        return len(of) - 1

    def queue(self, endpoint: str, edges: Sequence[int]) -> int:
        self.deliveries[endpoint] = list(edges)
        return [str(Backlog.read(name).queue) for name in self.queue_row].index(endpoint)

    def pipe(self, service: str, channel: str) -> int:
        return pipes_of(self.model.services[self.service_row[service]]).index(channel)

    def behaviour(self, handler: Any, entries: Sequence[int]) -> int:
        self.behaviours.append((handler, list(entries)))
        return len(self.behaviours) - 1

    def _edge(self, edge: Edge, client: str) -> int:
        call = Call(edge.caller, edge.to, None if edge.about == NONE else self.edges[edge.about].to)
        twins = self.edge_rows.setdefault(str(call), {})
        policy = repr((edge.policy, edge.about, edge.ttl_s))
        if policy in twins:
            return twins[policy]
        edge.name = str(call._replace(twin=len(twins) + 1))
        twins[policy] = len(self.edges)
        edge.client = client
        view = self.views.get((edge.service, edge.endpoint), edge.service)
        looks_up = not edge.probe and client not in self.brokers
        edge.channel = self._channel(client, edge.service, edge.policy, edge.probe, view if looks_up else "")
        self.edges.append(edge)
        row = len(self.edges) - 1
        if edge.policy.mirror is not None:
            self._copies(edge, edge.policy.mirror)
        return row

    def _copies(self, edge: Edge, mirror: Mirror) -> int:
        """The edge along which the copies of an edge's calls go."""
        return self._edge(Edge(edge.caller, mirror.service, mirror.endpoint, mirror.policy, "", NONE), edge.client)

    def _channel(self, client: str, service: str, policy: CallPolicy, probe: str, view: str) -> int:
        """The ordinal of a client's balancer and connections towards a service; probes have their own."""
        known = self.channel_of.setdefault(client, {})
        balance, transport = as_it_picks(policy), self._transport(policy.transport)
        params, by_connection = repr(sorted(balance.params.items())), policy.by_connection
        key = (service, balance.policy, params, transport, by_connection, probe or view)
        if key not in known:
            known[key] = len(known)
            self.followed.setdefault(client, []).append(view)
            self.balances.setdefault(client, []).append((service, balance, transport, by_connection))
        return known[key]

    def _transport(self, transport: Transport) -> int:
        row = self.transport_row.setdefault(transport, len(self.transport_row))
        _check("transport", row + 1)
        return row

    # Tables

    def lower(self) -> Lowered:
        self._topology()
        self._programs()
        add_pipes(self.state, self.model, self.entries)
        self._sources()
        self._probes()
        counters = self._counters()
        for transport, row in self.transport_row.items():
            add_transport(self.state, row, transport)
        self._channels()
        self._edges()
        lower_filters(self.state, self.edges, self._hosts(), self.service_row, self.cells, self.model)
        queues = self.queue_row, self.deliveries, counters, len(self.edges)
        brokers = add_brokers(self.state, self.model, self.replication, *queues)
        kept = *lower_caches(self.state, self.edges, self.model), *self._reports(), make_room(self.state)
        self.state.lookup_key = stream_key(self.model.run.seed, self.replication, "servers")
        self._plan()
        roots = sum(edge.is_root for edge in self.edges)
        bins = new_bins(len(self.endpoint_rows) + len(self.edges) + roots + 1, len(self.instances))
        data = self.laws.data()
        set_arrays(self.state, data, bins)
        check_references(self.state, self._used())
        lowered = Lowered(
            self.state,
            address_in_python(self.state),
            self.laws,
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
            list(self.policy_row),
            self._clients(),
            self.probe_row,
            self.queue_row,
            brokers,
        )
        if needs_wire(self.model, self.transport_row):
            lowered.lay_wires()
        return lowered

    def _used(self) -> dict[str, int]:
        """How many rows of the tables are in use that others refer to."""
        S = self.state
        return {
            "stat": len(self.endpoint_rows) + len(self.edges),
            "edge": len(self.edges),
            "source": len(self.model.crowds),
            "service": len(self.model.services),
            "instance": int(S.instance_rows),
            "node": int(S.node_rows),
            "channel": sum(len(self.balances.get(client, ())) for _, client, _ in self._hosts()),
            "queue": int(S.queue_count),
            "broker": int(S.brokers),
            "consumer": int(S.consumers),
        }

    def _clients(self) -> dict[str, dict[str, list[int]]]:
        """By client (an instance, or `source:NAME`) and view, the channels that follow what it is told."""
        clients: dict[str, dict[str, list[int]]] = {}
        for host, client, row in self._hosts():
            for ordinal, view in enumerate(self.followed.get(client, ())):
                if view:
                    clients.setdefault(host, {}).setdefault(view, []).append(int(row["channels"]) + ordinal)
        return clients

    def _hosts(self) -> Iterator[tuple[str, str, Any]]:
        """Everything that calls: its name, whose edges it has (a service, or itself as `source:NAME`), and its row."""
        for row, (service, instance) in enumerate(self.instances):
            yield instance.name, service.name, self.state["instance"][row]
        for row, (crowd, number) in enumerate(self.model.crowds):
            yield crowd.name, f"source:{self.model.sources[number].name}", self.state["source"][row]

    def _topology(self) -> None:
        S, model = self.state, self.model
        sizes = ("node", len(model.nodes)), ("instance", len(self.instances)), ("service", len(model.services))
        for table, count in sizes:
            _check(table, count)
        S.nodes, S.instances = len(model.nodes), len(self.instances)
        S.node_rows, S.instance_rows = S.nodes, S.instances
        for row, node in enumerate(model.nodes):
            to = S.node[row]
            to.first_instance, to.zone, to.cores, to.speed = NONE, self.zone[node.site], node.cores, node.speed
            to.disk, to.memory = NONE, inf if node.memory_bytes is None else node.memory_bytes
        stats = 0
        for row, (service, instance) in enumerate(self.instances):
            self.first_instance.setdefault(service.name, row)
            self._instance(row, service, instance.node, instance.cores, stats)
            if instance.cgroup or instance.scheduler:
                phase = draw(stream_key(model.run.seed, self.replication, f"period:{instance.name}"), 0)
                devices.add_turns(S, row, instance, model.nodes[self.node_row[instance.node]], phase)
            for endpoint in service.endpoints:
                self.endpoint_rows.append((instance.name, f"{service.name}.{endpoint.name}"))
            stats += len(service.endpoints)
        for row, service in enumerate(model.services):
            S.service[row].first_instance = self.first_instance.get(service.name, 0)
            S.service[row].instance_count = len(service.all_instances)
            S.service[row].first_new = len(service.all_instances) - len(service.new_instances)
            S.service[row].canary_end = S.service[row].first_new + service.canaries
            S.service[row].group = NONE
        add_groups(S, model, self.replication)
        self.disk_row = devices.add_disks(S, model.nodes, self.laws)
        self.queue_row = add_places(S, model)
        self._latencies()

    def _instance(self, row: int, service: Service, node: str, cores: float, stats: int) -> None:
        host, model = self.node_row[node], service.concurrency
        clock = self.model.nodes[host].clock
        drift = 0.0 if clock is None else clock.drift
        own_cores = min(1.0, cores) if isinstance(model, EventLoop) else cores
        put(
            self.state.instance[row],
            service=self.service_row[service.name],
            node=host,
            zone=self.zone[self.model.nodes[host].site],
            node_next=self.state["node"][host]["first_instance"],
            **dict.fromkeys(EMPTY, NONE),
            queue_bound=model.queue if isinstance(model, Threads) and model.queue is not None else NONE,
            model=EVENT_LOOP if isinstance(model, EventLoop) else THREADS if isinstance(model, Threads) else GOROUTINES,
            workers=model.workers if isinstance(model, Threads) else 0,
            stats=stats,
            limit=self._limits(service),
            ranked=max(
                (1 + limit.params.get("preempt", 0) for limit in service.limits if LIMITS[limit.name].rank), default=0
            ),
            own_cores=own_cores,
            cores=own_cores,
            seats=isinstance(model, EventLoop),
            weight=1.0,
            own_speed=1.0,
            pace=1.0,
            slowest=service.slowdown[-1][0] if service.slowdown else 0,
            slowdown=self._slowdown(service),
            speed=self.model.nodes[host].speed,
            drift=self.drifts.index(drift),
            stretch=1.0 / (1.0 + drift),
            down=self.instances[row][1].name in self.spare,
            **devices.memory_of(service.memory, self.model.nodes[host]),
        )
        self.state["node"][host]["first_instance"] = row
        self.state["position"][row] = NONE

    def _slowdown(self, service: Service) -> int:
        """Where in the data it stands how many times as long work takes, by the number of requests present."""
        if not service.slowdown:
            return 0
        requests, times = zip((0, 1.0), *service.slowdown, strict=True)
        return self.laws.append(np.interp(np.arange(requests[-1] + 1), requests, times))

    def _limits(self, service: Service) -> int:
        """The ordinal of the cell for the records of a service's first limit; those of the others follow."""
        if not service.limits:
            return NONE
        if service.name not in self.limit_cells:
            put(self.state.service[self.service_row[service.name]], limits=self.limits, limit_count=len(service.limits))
            _check("limit", self.limits + len(service.limits))
            cells = []
            for limit in service.limits:
                kind = LIMITS[limit.name]
                self.state.limit[self.limits].hook[:] = [addresses(kind)[hook] for hook in kind.hooks]
                cells.append(self.cell(kind, limit.params, service.name))
                self.limits += 1
            self.limit_cells[service.name] = cells[0]
        return self.limit_cells[service.name]

    def _latencies(self) -> None:
        S, zones = self.state, len(self.zone)
        _check("latency", zones * zones)
        S.zones = zones
        S.latency[: zones * zones] = NONE
        for (sender, receiver), link in self.model.network.links.items():
            S.latency[self.zone[sender] * zones + self.zone[receiver]] = self.laws.add(link.latency)
        S.same_node = self.laws.add(self.model.network.same_node)

    def _programs(self) -> None:
        for service in self.model.services:
            new = service.version.endpoints if service.version else ()
            rows = (service.endpoints, self.entries), (new, self.new_entries), (service.workers, self.entries)
            for parts, entries in rows:
                for part in parts:
                    entries[service.name, part.name] = self.program.handler(f"{service.name}.{part.name}", part.steps)
        _check("step", len(self.program.rows))
        for row, fields in enumerate(self.program.rows):
            put(self.state.step[row], **fields)

    def _sources(self) -> None:
        crowds = self.model.crowds
        _check("source", len(crowds))
        users = 0
        for row, source in enumerate(self.model.sources):
            users += self._source(row, source, users)
        for row, (crowd, number) in enumerate(crowds):
            self._crowd(row, crowd, number)
        _check("branch", len(self.program.branches))
        for row, (pc, cumulative) in enumerate(self.program.branches):
            self.state.branch[row] = (pc, cumulative)

    def _source(self, row: int, source: Source, first_user: int) -> int:
        """Fill one source's row; returns its number of closed users."""
        to = self.state.source[row]
        to.key = stream_key(self.model.run.seed, self.replication, f"source:{source.name}")
        to.scripted = self._script(source)
        to.key_start, to.key_count = self._keys(source)
        to.key_stay, to.key_step, to.key_space = (0, 0, 0) if source.keys is None else source.keys.moves()
        to.sizes = NONE
        if isinstance(source.arrivals, Trace) and source.arrivals.sizes_bytes is not None:
            to.sizes = self.laws.append(source.arrivals.sizes_bytes)
        to.priority_start, to.priority_count = self._priorities(source)
        bits = bits_of_labels(label for each in self.model.sources for label in each.labels)
        to.labels = sum(bits[label] for label in source.labels)
        to.first_user = first_user
        lower_arrivals(to.arrival, source.arrivals, to.key, self.laws)
        if isinstance(source.arrivals, Closed):
            to.users = source.arrivals.users
            _check("user", first_user + source.arrivals.users)
            for user in range(first_user, first_user + source.arrivals.users):
                self.state.user[user].source = row
        if source.regions:
            crowds = source.crowds
            to.crowds, to.other_crowds = len(crowds), self.other_crowds
            self.other_crowds += len(crowds) - 1
            to.crowd_start = self.laws.append(np.cumsum([crowd.share for crowd in crowds]))
        return int(to.users)

    def _crowd(self, row: int, crowd: Crowd, number: int) -> None:
        """Some clients of a source: what is their own, beside what its row says of all."""
        S, source = self.state, self.model.sources[number]
        to, caller = S.source[row], Caller(source.name, region=crowd.region or "")
        if row != number:
            S.source[row] = S.source[number]
        to.zone = NONE if crowd.site is None else self.zone[crowd.site]
        to.targets, to.target_count = len(self.program.branches), len(source.targets)
        slo_s = float("inf") if source.slo_latency_s is None else source.slo_latency_s
        self.program.reserve_branches([target.weight for target in source.targets])
        for place, target in enumerate(source.targets):
            edge = Edge(caller, target.service, target.endpoint, source.policy, "", NONE, slo_s, True)
            self.program.set_branch(int(to.targets) + place, self._edge(edge, f"source:{source.name}"))

    def _keys(self, source: Source) -> tuple[int, int]:
        """Where in the data it stands what requests are about; see `key_of`."""
        if source.keys is not None:
            ranges = source.keys.ranges()
            ranges[:, 0] = np.cumsum(ranges[:, 0])
            ranges[-1, 0] = 1.0
            return self.laws.append(ranges.ravel()), len(ranges)
        if isinstance(source.arrivals, Trace) and source.arrivals.keys is not None:
            return self.laws.append(source.arrivals.keys.view(np.float64)), -1
        return 0, 0

    def _priorities(self, source: Source) -> tuple[int, int]:
        """Where in the data its requests' priorities stand, each behind the share of requests up to it."""
        if source.priorities == ((0, 1.0),):
            return 0, 0
        values, shares = zip(*source.priorities, strict=True)
        sums = [*np.cumsum(shares)[:-1], 1.0]
        return self.laws.append(np.column_stack([sums, values]).ravel()), len(values)

    def _script(self, source: Source) -> int:
        """Where in the data the targets of a trace's requests stand; -1 without such a trace."""
        if not isinstance(source.arrivals, Trace) or source.arrivals.endpoints is None:
            return NONE
        targets = [f"{target.service}.{target.endpoint}" for target in source.targets]
        for name in source.arrivals.endpoint_names:
            if name not in targets:
                raise DsimError(
                    f"traffic.{source.name}.arrivals: {source.arrivals.origin} holds requests to {name!r}; `to:` lists "
                    f"{', '.join(targets)}; add it there"
                )
        numbers = np.array([targets.index(name) for name in source.arrivals.endpoint_names], np.float64)
        return self.laws.append(numbers[source.arrivals.endpoints])

    def _probes(self) -> None:
        for probe in self.model.probes:
            caller = Caller(client_of(probe.client), probe=probe.name)
            edge = Edge(caller, probe.service, probe.endpoint, probe.policy, "", NONE)
            self.probe_row[probe.name] = self._edge(edge, probe.client)

    def _counters(self) -> int:
        """Where there are queues, edges that count each source's requests once all is done, and each queue's messages;
        returns the stat row of the first."""
        first = len(self.endpoint_rows) + len(self.edges)
        counted = [("done", source.name, source.targets[0]) for source in self.model.sources] if self.queue_row else []
        for kind, name, target in counted:
            self.edges.append(Edge(Caller(name), target.service, target.endpoint, UNUSED, name, 0, counts=kind))
        for name in self.queue_row:
            broker, queue = Backlog.read(name).queue
            self.edges.append(Edge(Caller(broker, queue), broker, queue, UNUSED, name, 0, counts="queue"))
        return first

    # Balancers

    def _channels(self) -> None:
        S, next_row = self.state, 0
        for row, service in enumerate(self.model.services):
            known = S.listing[row]
            known.start, known.count = self._members(row), len(service.instances)
            S.service[row].channel_count = len(self.balances.get(service.name, ()))
            for instance in range(len(service.all_instances)):
                S.instance[self.first_instance[service.name] + instance].channels = next_row
                next_row = self._client_channels(service.name, next_row)
        for row, (_, number) in enumerate(self.model.crowds):
            S.source[row].channels = next_row
            next_row = self._client_channels(f"source:{self.model.sources[number].name}", next_row)

    def _members(self, service: int) -> int:
        """Write the view of a service's instances that run from the start; returns where it begins."""
        before = self.state.listing[service - 1]
        start = int(before.start + before.count) if service else 0
        count = len(self.model.services[service].instances)
        _check("member", start + count)
        self.state.member[start : start + count] = np.arange(count)
        return start

    def _client_channels(self, client: str, row: int) -> int:
        for service, balance, transport, by_connection in self.balances.get(client, ()):
            _check("channel", row + 1)
            pools, policy = self._pools(service, transport, by_connection), self._policy(balance)
            template, client_words, _, words, *_ = self._template(service, balance)
            to, known = self.state["channel"][row], self.service_row[service]
            put(to, transport=transport, pools=pools, policy=policy, service=known, listing=known, listed=known)
            put(to, template=template, client_words=client_words, words=words)
            row += 1
        return row

    def _pools(self, service: str, transport: int, are_one: bool) -> int:
        """The first of a client's pools of connections, one a server; -1 where the transport has none."""
        if self.state.transport[transport].kind != TCP:
            return NONE
        first, count = self.pools, len(self.model.services[self.service_row[service]].all_instances)
        self.pools += count
        _check("pool", self.pools)
        for end in ("first", "last", "waiting_head", "waiting_tail"):
            self.state.pool[end][first : self.pools] = NONE
        self.state.pool["keeper"][first : self.pools] = first if are_one else np.arange(first, self.pools)
        rules = self.state.transport[transport]
        self.state.pool["pinned"][first : self.pools] = are_one
        self.state.pool["shared"][first] = are_one and (rules.most_open != NONE or rules.least_open > 0)
        return first

    def _policy(self, balance: Balance) -> int:
        if balance.policy not in self.policy_row:
            self.policy_row[balance.policy] = len(self.policy_row)
            for hook, address in addresses(POLICIES[balance.policy]).items():
                self.state.policy[self.policy_row[balance.policy]][hook] = address
        return self.policy_row[balance.policy]

    def _template(self, service: str, balance: Balance) -> Template:
        """A balancer's initial records."""
        key = (service, balance.policy, repr(sorted(balance.params.items())))
        if key not in self.templates:
            count = len(self.model.services[self.service_row[service]].all_instances)
            self.templates[key] = Template.of(self.state, POLICIES[balance.policy], balance.params, count)
            reserve_table(self.state, POLICIES[balance.policy], balance.params, count)
            self.state.channel_words = max(self.state.channel_words, self.templates[key].words)
        return self.templates[key]

    def _reports(self) -> tuple[np.ndarray, ...]:
        """Let servers say how they are, where a policy asks for it. Returns what has to be kept."""
        if not any(POLICIES[name].needs_reports() for name in self.policy_row):
            return ()
        self.state.reports = REPORTS.address(reports)
        said, vitals = np.zeros(CAPACITY["task"], REPORT), np.zeros(len(self.instances), VITALS)
        vitals["deaths"] = NONE
        set_array(self.state, "reported", said)
        set_array(self.state, "vitals", vitals)
        hearers: dict[str, list[int]] = {}
        for number, (_, client, row) in enumerate(self._hosts()):
            who = number if number < len(self.instances) else len(self.instances) - 1 - number
            for ordinal, (service, balance, *_) in enumerate(self.balances.get(client, ())):
                if POLICIES[balance.policy].on_idle is not None:
                    hearers.setdefault(service, []).extend((int(row["channels"]) + ordinal, who))
        for name, words in hearers.items():
            to = self.state.service[self.service_row[name]]
            to.hearers, to.hearer_count = store(self.state, np.array(words, np.int64)), len(words) // 2
        return said, vitals

    def _edges(self) -> None:
        S = self.state
        _check("edge", len(self.edges))
        _check("stat", len(self.endpoint_rows) + len(self.edges))
        other = len(self.endpoint_rows) + len(self.edges)
        for row, edge in enumerate(self.edges):
            to = S.edge[row]
            service = self.model.services[self.service_row[edge.service]]
            to.service = self.service_row[edge.service]
            to.endpoint = [endpoint.name for endpoint in service.endpoints].index(edge.endpoint)
            to.entry = self.entries[edge.service, edge.endpoint]
            to.new_entry = self.new_entries.get((edge.service, edge.endpoint), NONE)
            to.hooks = HIDES if service.canaries else 0
            to.channel, to.slo = edge.channel, edge.slo_s
            called = next(endpoint for endpoint in service.endpoints if endpoint.name == edge.endpoint)
            to.request_bytes, to.response_bytes = called.request_bytes, called.response_bytes
            to.about, to.asks, to.ttl = edge.about, edge.asks, edge.ttl_s
            if edge.about != NONE:
                to["response_bytes" if edge.asks else "request_bytes"] = S.edge[edge.about].response_bytes
            to.stat, to.other_bins = len(self.endpoint_rows) + row, NONE
            if edge.is_root:
                to.other_bins = other
                other += 1
            to.mirror = NONE
            if edge.policy.mirror is not None:
                to.mirror, to.mirror_share = self._copies(edge, edge.policy.mirror), edge.policy.mirror.share
            self._policy_of_edge(to, edge.policy)

    def _policy_of_edge(self, to: Any, policy: CallPolicy) -> None:
        to.timer = NONE
        to.deadline = inf if policy.deadline_s is None else policy.deadline_s
        self.state.deadlines |= policy.deadline_s is not None
        to.recalls, to.by_connection = policy.recalls, policy.by_connection
        if policy.timeout_s is not None:
            to.timeout = policy.timeout_s
            each = len(self.drifts)
            to.timer = self.timers.setdefault(policy.timeout_s, len(self.timers)) * each
            _check("timer", len(self.timers) * each)
            for end in ("head", "tail"):
                self.state.timer[end][to.timer : to.timer + each] = NONE

    def _plan(self) -> None:
        S, run = self.state, self.model.run
        rows = self.laws.rows()
        _check("distribution", len(rows))
        S.distribution[: len(rows)] = rows
        S.cohort_start, S.cohort_end = run.warmup_s, run.duration_s
        S.in_flight_limit, S.depth_limit = run.max_in_flight, run.depth_limit
        S.record_share = {"none": 0.0, "sample": run.record_share, "all": 1.0}[run.record]
        widest = max((int(row.get("c", 0)) for row in self.program.rows), default=0)
        at_once = int(S.consumer["prefetch"][: int(S.consumers)].sum())
        probed = int(S.service["instance_count"].max()) if S.reports else 0
        in_advance = int(S.transport["least_open"][: len(self.transport_row)].max())
        S.reserve = max(int(S.reserve), widest, at_once, probed, in_advance) + ROWS_SPARE


def as_it_picks(policy: CallPolicy) -> Balance:
    """A balancer that picks for connections counts these, where it would count requests."""
    other = POLICIES[policy.balance.policy].by_connection if policy.by_connection else ""
    return Balance(other, {"weights": policy.balance.params.get("weights", 1.0)}) if other else policy.balance


def put(row: Any, **fields: Any) -> None:
    """Fill a row."""
    for name, value in fields.items():
        row[name] = value


def lower(model: Model, replication: int) -> Lowered:
    """The tables of one replication of a model.

    Raises DsimError where the model does not fit the kernel's tables, PluginError where a policy does not compile.
    """
    lowering = Lowering(model, replication)
    try:
        return lowering.lower()
    finally:
        del lowering.program  # it refers back, and the tables would stay until the garbage collector comes
