"""A caller's Consul agent, for `call` steps: it drops a server that resets its connection or that gossip declares dead.

Source: Consul's `agent/consul/client_serf.go` (`nodeFail`, `nodeJoin`). Departures: instead of gossiping, the caller
probes each server, and allows it the shortest time in which Serf declares a member dead; requests go to all live
servers, not to one.
"""

from __future__ import annotations

from functools import partial

from sim.engine.daemons import Daemon, RpcResult
from sim.systems.protocols.swim.config import SERF
from sim.systems.registries._callers import StoreCaller

DEAD_AFTER_S = (1 + SERF.suspicion_mult) * SERF.probe_interval_s
"""One failed probe, and the suspicion timeout of up to ten members."""


class ConsulCaller(StoreCaller):
    def started(self) -> None:
        self._dead: set[str] = set()
        self._answered_s = dict.fromkeys(self.listeners, -1.0)
        """The send time of each server's latest answered probe."""
        self.use_servers(self.listeners)
        for server in self.listeners:
            self._watch(server)
            first_s = SERF.probe_interval_s * self.uniform()
            self.poll(SERF.probe_interval_s, partial(self._probe, server), first_s, partial(self._steady_peer, server))

    def _steady_peer(self, server: str) -> Daemon | None:
        return None if server in self._dead else self.listeners[server]

    def _watch(self, server: str) -> None:
        self.on_reset(server, lambda _: self._set_dead(self._dead | {server}))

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
            self.use_servers(server for server in self.listeners if server not in dead)
