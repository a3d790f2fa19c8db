"""The keys of the members of etcd, for commands, initial data and checks."""

from collections.abc import Collection
from math import inf

from sim.core.errors import DsimError
from sim.model.forms.initial_data import initial_values
from sim.systems.data.client import check_initial
from sim.systems.data.initial import initial_bytes
from sim.systems.registries.etcd.data.limits import request_problem
from sim.systems.registries.etcd.data.transactions import Step, Transaction
from sim.systems.registries.etcd.group import PREFIX
from sim.systems.registries.etcd.server import EtcdServer, RequestFailed
from sim.systems.registries.etcd.state import KeyValue
from sim.systems.registries.member_data import MemberData


class EtcdData(MemberData[EtcdServer]):
    lease_noun, revoking_command = "lease", "revoke"

    def leases_at(self, host: str) -> Collection[str]:
        return self.server(host).store.leases

    def _containers(self, server: EtcdServer) -> object:
        return server.store, server.member.log.committed, server.member.log.checkpoint

    def _failure(self, result: object) -> str | None:
        return result.why if isinstance(result, RequestFailed) else None

    def load(self) -> None:
        """All keys get one revision."""
        steps = [Step("put", key, False, value) for key, value in initial_values(self._settings.data or {}).items()]
        if self._settings.registered and any(step.key.removeprefix("/").startswith(PREFIX) for step in steps):
            raise DsimError(f"{self._name} lists its instances under /{PREFIX}; give its initial data other keys")
        for step in steps:
            check_initial(self._name, step.key, request_problem(Transaction((), [step])))
        for host in self._settings.hosts:
            Transaction((), steps).apply_to(self.server(host).store)
            self._memory.note_write(initial_bytes(self._settings))

    def names_at(self, host: str) -> dict[str, KeyValue]:
        return self.server(host).store.keys

    def value_at(self, host: str, name: str) -> str | None:
        return getattr(self.names_at(host).get(name), "value", None)

    def lease_end_at(self, host: str, name: str) -> float:
        """Only the leader times a lease. Another member would start its full TTL when it is elected."""
        server = self.server(host)
        if not (lease := server.store.keys[name].lease):
            return inf
        ends_s = server.lessor.ends_s[lease]
        return server.now + (server.lessor.ttls_s[lease] if ends_s == inf else ends_s - server.clock_s)
