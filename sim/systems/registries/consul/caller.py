"""A caller's Consul agent, for `call` steps: it drops a server that resets its connection or that gossip declares dead.

While the agent on its node is down, the caller reaches no server. A caller without an agent asks the servers directly.

Source: Consul's `agent/consul/client_serf.go` (`nodeFail`, `nodeJoin`). Departures: instead of gossiping, the caller
probes each server and its agent, and allows them the shortest time in which Serf declares a member dead; requests go to
all live servers, not to one; a request to a dead agent waits as if there were no leader, instead of being refused.
"""

from functools import partial

from sim.core.names import SOURCE
from sim.engine.cluster import Cluster
from sim.engine.daemons import Outcome, RpcResult
from sim.systems.base import System
from sim.systems.protocols.swim.config import SERF
from sim.systems.registries.callers import StoreCaller, listener_on, on_reset
from sim.systems.registries.raft_group import RaftGroup

DEAD_AFTER_S = (1 + SERF.suspicion_mult) * SERF.probe_interval_s
"""One failed probe, and the suspicion timeout of up to ten members."""


class ConsulCaller(StoreCaller):
    def __init__(self, cluster: Cluster, host: str, store: System, raft: RaftGroup) -> None:
        super().__init__(cluster, host, store)
        self._raft = raft
        if host not in cluster.clients_of(store.name):  # it calls only the leader, which `raft` publishes
            self.listeners = {}
        self._servers = tuple(self.listeners)
        node = None if host.startswith(SOURCE) else cluster.node_of(host)
        self._agent = next((agent for agent in store.agents if cluster.node_of(agent) == node), None)
        if self._agent is not None:
            self.listeners[self._agent] = listener_on(cluster, self._agent)

    def started(self) -> None:
        self._dead: set[str] = set()
        self._answered_s = dict.fromkeys(self.listeners, -1.0)
        """The send time of each server's latest answered probe."""
        self._publish_reachable_servers()
        for server in self.listeners:
            self._watch(server)
            first_s = SERF.probe_interval_s * self.uniform()
            probe, changes_nothing = partial(self._probe, server), partial(self._changes_nothing, server)
            self.poll(SERF.probe_interval_s, probe, first_s, server, DEAD_AFTER_S, changes_nothing)

    def _changes_nothing(self, server: str, outcome: Outcome) -> bool:
        return (outcome == "ok") != (server in self._dead)

    def _watch(self, server: str) -> None:
        on_reset(self, self.listeners[server], lambda _: self._set_dead(self._dead | {server}))

    def _probe(self, server: str) -> None:
        self.ask(self.listeners[server].address, "ping", partial(self._on_result, server, self.clock_s), DEAD_AFTER_S)

    def _on_result(self, server: str, sent_s: float, result: RpcResult) -> None:
        if result.outcome == "ok":
            self._answered_s[server] = max(sent_s, self._answered_s[server])
            if server in self._dead:
                self._watch(server)
                self._set_dead(self._dead - {server})
        elif sent_s > self._answered_s[server]:
            self._set_dead(self._dead | {server})

    def _set_dead(self, dead: set[str]) -> None:
        if dead != self._dead:
            self._dead = dead
            self._publish_reachable_servers()

    def _publish_reachable_servers(self) -> None:
        is_cut_off = self._agent in self._dead
        self._raft.set_client_cut_off(self.host, is_cut_off)
        if self._servers:
            self.use_servers(() if is_cut_off else (server for server in self._servers if server not in self._dead))
