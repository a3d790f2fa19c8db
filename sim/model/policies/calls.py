"""Call policies (balancing, timeouts, retries), and the outcomes of calls."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from sim.core.parameters import Settings, choice_setting, required_setting, setting, words
from sim.model.policies.clients import HealthCheck, Ideal, Transport

Outcome = Literal["ok", "error", "timeout", "refused", "reset", "shed", "unavailable", "too_deep", "cancelled"]
FAILURES: tuple[Outcome, ...] = ("error", "timeout", "refused", "reset", "shed", "unavailable", "too_deep")
RETRIED = FAILURES[:-1]
"""The failure outcomes that are worth retrying."""
Failure = Outcome | Literal["connect_timeout"]
CONNECT_TIMEOUT: Failure = "connect_timeout"
"""Timeout of an attempt whose connection did not open in time, so that no server has seen it."""
TIME_LIMIT_KEYS = ("timeout", "read_timeout", "total_timeout", "deadline")
"""The keys of a call policy whose expiry is the outcome `timeout`."""


@dataclass(frozen=True, slots=True)
class BalancerChoice:
    """A registered balancing policy with its checked parameters."""

    policy: str
    params: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class PluginChoice:
    """A scenario's choice of a registered client-side filter or server-side limit, with its validated parameters."""

    name: str
    params: dict[str, Any] = field(default_factory=dict)


JITTERS = {"full": (0.0, 1.0), "equal": (0.5, 1.0), "none": (1.0, 1.0)}
"""Range of the random wait for each kind of jitter, as shares of the backoff."""
_MAX_LOG_GROWTH = 100.0
"""The logarithm of a growth of the backoff that exceeds any maximum, and does not overflow."""


@dataclass(frozen=True, slots=True)
class Retry(Settings):
    """Retry policy. `attempts` includes the first try, and `on` lists the outcomes that are retried.

    The backoff before retry n (1, 2 …) is b = min(max_s, initial_s·factor^(n-1)). The wait is U(0, b) with jitter
    `full`, b/2 + U(0, b/2) with `equal`, b with `none`, and b·U(1 - s, 1 + s) with a share s. With `decorrelated` it is
    min(max_s, U(initial_s, factor·previous wait)), starting from initial_s. With `cap` set to `after_jitter`, max_s
    limits the random wait instead of b.

    `server` selects where a retry goes: `any` server that the balancer picks; `another` than the one that just failed,
    or an `untried` one, if there is one; or each server only `once`, after which the call fails; or the `same`
    server, whatever its health. `usual` is the behaviour of the system that the balancer models.
    """

    attempts: int = required_setting(
        "integer", "all attempts, the first included", at_least=2, at_most=1000, example="3"
    )
    initial_s: float = setting("duration", "the backoff before the second attempt", 0.025, above=0, example="10ms")
    factor: float = setting("number", "how much longer each wait is than the one before", 2.0, at_least=1)
    max_s: float = setting("duration", "the longest wait", 1.0, above=0)
    jitter: str | float = setting(
        "percentage",
        "how waits are randomized",
        "full",
        at_least=0.0,
        at_most=1.0,
        words=words(*JITTERS, "decorrelated"),
    )
    on: tuple[Failure, ...] = setting(
        "failures", "the failures that are retried", RETRIED, example="[timeout, refused]"
    )
    server: str = choice_setting("which server a retry may go to", "usual", "any", "another", "untried", "once", "same")
    retry_after: bool = setting("flag", "wait as long as a server's Retry-After says, instead of the backoff", False)
    cap: str = choice_setting("when `max` limits a wait", "before_jitter", "after_jitter")

    @property
    def jitter_range(self) -> tuple[float, float]:
        """Minimum and maximum wait as shares of the backoff. Not meaningful for `decorrelated` jitter."""
        if isinstance(self.jitter, str):
            return JITTERS.get(self.jitter, (1.0, 1.0))
        return 1.0 - self.jitter, 1.0 + self.jitter

    def wait_moments(self, number: int) -> tuple[float, float]:
        """Return the mean and the mean square of the wait before retry 1, 2 …. Not for `decorrelated` jitter."""
        if not self.initial_s:
            return 0.0, 0.0
        backoff_s = self.initial_s * math.exp(min((number - 1) * math.log(self.factor), _MAX_LOG_GROWTH))
        cap_s = self.max_s if self.cap == "after_jitter" else math.inf
        backoff_s = backoff_s if self.cap == "after_jitter" else min(backoff_s, self.max_s)
        least_s, most_s = (share * backoff_s for share in self.jitter_range)
        low_s, high_s = min(least_s, cap_s), min(most_s, cap_s)
        uncapped = (high_s - low_s) / (most_s - least_s) if most_s > least_s else 0.0
        return (
            uncapped * (low_s + high_s) / 2.0 + (1.0 - uncapped) * high_s,
            uncapped * (low_s**2 + low_s * high_s + high_s**2) / 3.0 + (1.0 - uncapped) * high_s**2,
        )


@dataclass(frozen=True, slots=True)
class Mirror:
    """Traffic mirroring: a share of the calls is copied to another endpoint, and the responses are ignored."""

    service: str
    endpoint: str
    share: float
    policy: CallPolicy
    _shards: tuple[tuple[str, float], ...] = ()
    """If the target is sharded: each shard with its share of the keys. `service` is the first."""

    @property
    def parts(self) -> tuple[Mirror, ...]:
        """A mirror for each service that gets copies."""
        shards = self._shards or ((self.service, 1.0),)
        return tuple(Mirror(name, self.endpoint, self.share * share, self.policy) for name, share in shards)


@dataclass(frozen=True, slots=True)
class CallPolicy:
    """Client-side policy of a call: balancing, timeouts, retries, transport and filters.

    `timeout_s` limits each attempt, and `read_timeout_s` each silence in it. `total_timeout_s` limits the whole call,
    and `deadline_s` its nested calls too. If all are None, the caller waits forever.
    """

    balance: BalancerChoice
    timeout_s: float | None = None
    retry: Retry | None = None
    transport: Transport = Ideal()
    health: HealthCheck | None = None
    filters: Mapping[str, tuple[PluginChoice, ...]] = field(default_factory=dict)
    """The client-side filters of the call, by the kind of filter (stage), such as `breaker`
    (`sim.model.filters.FILTERS`)."""
    deadline_s: float | None = None
    mirror: Mirror | None = None
    by_connection: bool = False
    """Whether a server is picked per connection instead of per attempt."""
    recalls: bool = False
    """Whether a cancellation is sent to the callee when the caller stops waiting."""
    in_transaction: bool = False
    """Whether the call uses the connection of its caller's open transaction, and so needs no worker at the server."""
    table: str = ""
    """The table of the store that the call reads or writes. Equal keys in different tables are different data."""
    job: str = ""
    """The kind of job that a call to a queue publishes: the name of an endpoint of its consumers."""
    bandwidth_bps: float | None = None
    """The highest rate of each request and response, in bits per second; None if only the network limits it."""
    leaves_silently: bool = False
    """Whether the caller keeps its connection open after a timeout, so that no server can notice that it has left."""
    from_region: str = ""
    """The region whose instances make the call, if those in other regions do not."""
    to_region: str = ""
    """The region whose instances get the deliveries of a broker, if those in other regions do not."""
    read_timeout_s: float | None = None
    """The time without any byte after which an attempt times out, once it has a connection."""
    total_timeout_s: float | None = None
    """The time limit of all attempts together. Unlike a deadline, it is not passed on to nested calls."""
    max_response_bytes: float | None = None
    """The size of the largest response that the caller accepts."""
    timeout_limits_download: bool = False
    """Whether `timeout_s` runs until the last byte even in a proxy, because it replaces a profile's total timeout."""
    keeps_slot: bool = False
    """Whether a call keeps its slot of the `limit` between its attempts."""
    is_pool_per_process: bool = False
    """Whether each process of the caller has its own pool."""
    pool_count: int = 1
    """The pools in each instance of the caller. The sizes in the limit and the transport are the sums for all."""
    sends_edns: bool | None = None
    """Whether the caller's DNS queries allow large answers; None if that is not known."""
    _servers_to_try: int | None = None
    """The most servers that the callee has at once, if the call tries each of them only once."""

    @property
    def most_attempts(self) -> int:
        """The most attempts that `retry` can make, the first included."""
        return min(self.retry.attempts, self._servers_to_try or self.retry.attempts) if self.retry else 1

    @property
    def most_timeouts(self) -> int:
        """The most attempts that `retry` makes if the servers never respond."""
        if self.retry is None or "timeout" not in self.retry.on or self.attempt_limit_s is None:
            return 1
        if self.call_limit_s is None:
            return self.most_attempts
        return min(self.most_attempts, math.ceil(round(self.call_limit_s / self.attempt_limit_s, 9)) or 1)

    @property
    def most_executions(self) -> int:
        """The most attempts that `retry` makes because a nested call of the server fails or hangs."""
        return self.most_attempts if self.retry and "error" in self.retry.on else self.most_timeouts

    @property
    def time_limits(self) -> dict[str, float]:
        """The time limits that are set, in seconds, by their scenario keys."""
        limits_s = self.timeout_s, self.read_timeout_s, self.total_timeout_s, self.deadline_s
        return {key: limit_s for key, limit_s in zip(TIME_LIMIT_KEYS, limits_s, strict=True) if limit_s is not None}

    @property
    def attempt_limit_s(self) -> float | None:
        """How long an attempt waits for a server that sends nothing, apart from the limits of the whole call."""
        return min(filter(None, (self.timeout_s, self.read_timeout_s)), default=None)

    @property
    def call_limit_s(self) -> float | None:
        """The time limit of all attempts together, apart from an inherited deadline."""
        return min(filter(None, (self.total_timeout_s, self.deadline_s)), default=None)

    @property
    def shortest_limit_s(self) -> float | None:
        """How long the first attempt waits for a server that sends nothing."""
        return min(self.time_limits.values(), default=None)

    @property
    def mirrored_to(self) -> list[tuple[str, str]]:
        """The service and endpoint of everything that gets copies of the call."""
        return [(part.service, part.endpoint) for part in self.mirror.parts] if self.mirror else []
