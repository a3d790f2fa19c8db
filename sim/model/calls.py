"""Call policies (balancing, timeouts, retries), and the outcomes of calls."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from sim.core.parameters import Settings, choice, needed, setting, words
from sim.model.clients import HealthCheck, Ideal, Transport

Outcome = Literal["ok", "error", "timeout", "refused", "reset", "shed", "unavailable", "too_deep", "cancelled"]
FAILURES: tuple[Outcome, ...] = ("error", "timeout", "refused", "reset", "shed", "unavailable", "too_deep")
RETRIED = FAILURES[:-1]
"""Those after which another attempt may go better."""
Failure = Outcome | Literal["connect_timeout"]
CONNECT_TIMEOUT: Failure = "connect_timeout"
"""A timeout of an attempt whose connection was not open in time: no server has seen it."""
Draw = Literal["attempt", "request"]


@dataclass(frozen=True, slots=True)
class Balance:
    """A registered balancing policy with its checked parameters."""

    policy: str
    params: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Use:
    """A registered class with its checked parameters: a filter of calls, or a limit at a server."""

    name: str
    params: dict[str, Any] = field(default_factory=dict)


JITTERS = {"full": (0.0, 1.0), "equal": (0.5, 1.0), "none": (1.0, 1.0)}
"""Between which shares of the back-off a wait is drawn."""


@dataclass(frozen=True, slots=True)
class Retry(Settings):
    """`attempts` counts all tries, the first included. Retry n (1, 2 …) waits b = min(max_s, initial_s·factor^(n-1)),
    made U(0, b) by jitter `full`, b/2 + U(0, b/2) by `equal`, b by `none`, b·U(1 - s, 1 + s) by a share s. With jitter
    `decorrelated` it waits min(max_s, U(initial_s, factor·the wait before)), where the first is initial_s. `on` lists
    the outcomes that are retried. `server` says where a retry goes: to `any` server that the balancer picks; to
    `another` than the one that has just failed, or to an `untried` one, if there is one; or to each only `once`, and
    then it fails. `usual` is what the balancer's own system does."""

    attempts: int = needed("integer", "all attempts, the first included", at_least=2, at_most=1000, example="3")
    initial_s: float = setting("duration", "before the second attempt", 0.025, above=0, example="10ms")
    factor: float = setting("number", "how much longer each wait is than the one before", 2.0, at_least=1)
    max_s: float = setting("duration", "the longest wait", 1.0, above=0)
    jitter: str | float = setting(
        "percentage", "how waits are drawn", "full", at_least=0.0, at_most=1.0, words=words(*JITTERS, "decorrelated")
    )
    on: tuple[Failure, ...] = setting(
        "failures", "failures after which another attempt follows", RETRIED, example="[timeout, refused]"
    )
    server: str = choice("which server a retry may go to", "usual", "any", "another", "untried", "once")

    @property
    def spread(self) -> tuple[float, float]:
        """The least and the greatest share of the back-off that a retry waits, unless its jitter is `decorrelated`."""
        if isinstance(self.jitter, str):
            return JITTERS.get(self.jitter, (1.0, 1.0))
        return 1.0 - self.jitter, 1.0 + self.jitter


@dataclass(frozen=True, slots=True)
class Mirror:
    """A share of the calls goes to another endpoint too; nobody waits for the copies' answers."""

    service: str
    endpoint: str
    share: float
    policy: CallPolicy


@dataclass(frozen=True, slots=True)
class CallPolicy:
    """How a caller calls. `timeout_s` bounds each attempt, `deadline_s` the call with all its attempts (both None: the
    caller waits for ever)."""

    balance: Balance
    timeout_s: float | None = None
    retry: Retry | None = None
    transport: Transport = Ideal()
    health: HealthCheck | None = None
    filters: Mapping[str, tuple[Use, ...]] = field(default_factory=dict)
    """What else stands between the caller and the wire, by stage (`sim.model.filters.FILTERS`)."""
    deadline_s: float | None = None
    mirror: Mirror | None = None
    by_connection: bool = False
    """Is a server picked for each connection, and not for each attempt?"""
    recalls: bool = False
    """Is the callee told when the caller has stopped waiting?"""
