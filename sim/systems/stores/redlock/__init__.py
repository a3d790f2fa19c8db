"""`redlock`: a lock on a majority of several independent Redis servers.

Source: redis.io, "Distributed Locks with Redis" (the algorithm), with the drift factor, timeout, retries and delays of
its author's redlock-rb 1.3 (lib/redlock/client.rb): a client gives up after four attempts. Servers are Redis 7.0
without persistence: a key is set if it is absent, and expires by the server's *wall* clock (`expire.c`, `mstime`), so a
clock that jumps forward ends locks early. The client computes the lock's validity. The algorithm gives no fencing token
(Kleppmann 2016) and never renews a lease.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import InputProblem
from sim.core.parameters import setting
from sim.core.tuning import INTERVAL
from sim.model import Service
from sim.systems.base import RegistryScope
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.stores.placement import PlacedStore

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

DRIFT_S = 0.002
"""Allowance for Redis's rounding of times to milliseconds (redlock-rb)."""


RETRIES, FOR_EVER = 3, -1
"""Default number of retries (`DEFAULT_RETRY_COUNT`), and the value for unlimited retries."""


@dataclass(frozen=True)
class Redlock(PlacedStore):
    """A Redlock store: locks held on a majority of independent Redis servers."""

    kind = "redlock"
    versions: ClassVar = {"1.3": {}}
    has_locks = _lacks_fencing_tokens = True
    reads_wall_clocks = True
    checks = ("fencing",)

    members: int = setting("integer", "independent servers", 5, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "where they run", None)
    request_timeout_s: float = setting("duration", "how long clients wait for one server", 0.1, above=0)
    drift: float = setting("percentage", "share of a lease by which clocks may differ", 0.01, at_least=0, at_most=1)
    retry_limit: int | None = setting(
        "integer",
        "how many times clients retry before they give up",
        None,
        left_out="3, unless the step has a `wait`",
        at_least=0,
        words={"none": FOR_EVER},
        example="3",
    )
    retry_delay_s: float = setting(
        "duration", "delay between a failed attempt and the next", 0.2, above=0, tuning=INTERVAL
    )
    retry_jitter_s: float = setting(
        "duration", "maximum random addition to the retry delay", 0.05, at_least=0, tuning=INTERVAL
    )

    def validity_s(self, lease_s: float, elapsed_s: float) -> float:
        """Return the seconds for which a lock remains valid after a majority of servers has granted it."""
        return lease_s - elapsed_s - (lease_s * self.drift + DRIFT_S)

    def retries(self, wait_s: float | None) -> int:
        """Return the retry limit. By default it is unlimited if the step sets a time limit `wait_s`."""
        usual = RETRIES if wait_s is None else FOR_EVER
        return usual if self.retry_limit is None else self.retry_limit

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.drift >= 1.0:
            yield InputProblem(("drift",), "got 100%; must be below 100%, or no lock is ever valid")

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (scope.servers(self.members, self.nodes),)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.stores.redlock.locks import Redlocks

        cluster.components[self.name] = Redlocks(cluster, self)
