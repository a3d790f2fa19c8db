"""The base class of server-side limits, and their registry."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar

from sim.core.compiled.user_hooks import is_users
from sim.core.errors import PluginError
from sim.kernel.rpc.hooked import COMMON_ARGUMENTS, REQUEST_ARGUMENTS, Hook, HookPlugin, register_hook_plugin
from sim.kernel.state.codes import DROP_OLDEST, QUEUED, REFUSE, TAKE, TAKE_NEWEST
from sim.model import PluginChoice
from sim.model.machines import Concurrency
from sim.model.reasons import Reason, Reasons

__all__ = ["DROP_OLDEST", "LIMITS", "REFUSE", "TAKE", "TAKE_NEWEST", "Limit", "register"]

LIMITS: dict[str, type[Limit]] = {}

LIMIT_ARGUMENTS = "client", "now", *REQUEST_ARGUMENTS, "caller", "present", "waiting"
"""Names of the arguments that every hook of a server-side limit may declare."""


class Limit(HookPlugin):
    """Base class of server-side limits. `client` is the instance's record (`client_state`), which a crash resets.

    Each hook takes any of its listed parameters and `LIMIT_ARGUMENTS`, in any order: what the request carries (`key`,
    `priority`, `labels`, `deadline`), a number for its `caller` (an instance, or clients of a source who know the
    same), and how many other requests are `present`, of which so many are `waiting` for a worker.

    - `on_arrival(seed) -> int`: a request arrives. `TAKE` it, or `REFUSE` it: the caller learns that it was shed.
    - `delay() -> float`: it was taken by all limits. It has to wait for so many seconds before it gets a worker, or a
      place in the queue: a leaky bucket.
    - `rank() -> float`: it has to wait for a worker. A free worker takes the request of highest rank, of equal ones the
      oldest. A limit with `rank` has no `next`. With the parameter `preempt`, higher ranks interrupt lower ones.
    - `next(oldest_s, newest_s) -> int`: a worker is free, and `waiting` requests wait: the oldest for `oldest_s`, the
      newest for `newest_s`. `TAKE` the oldest, `TAKE_NEWEST`, or `DROP_OLDEST` and be asked again. What else it asks
      for is the oldest's. Where another limit ranks requests, the first in the queue is meant instead of the oldest.
    - `on_start(waited_s, rank)`: a worker takes a request, so long after its arrival. `rank` is what it waited with, 0
      if it did not wait.
    - `on_done(sojourn_s, outcome, rank)`: a request that this limit has taken leaves, so long after its arrival.
      `outcome` is `OK`, `ERROR`, `CANCELLED` or `SHED` (of `sim.kernel.state.codes`): dropped out of the queue, or
      refused by another limit or a full queue. `rank` is 0 if a worker had taken it.
    - `retry_after() -> int`: this limit has just refused a request. Return the whole seconds of the response's
      `Retry-After` header, or 0 for none.

    So each request that `on_arrival` takes comes to `on_done` once, unless the process dies, and this record with it.
    A service may have several limits. They are asked in order, and the first answer other than `TAKE` or 0 holds.
    """

    noun = "limit"
    hooks = {
        "on_arrival": Hook(int, (*LIMIT_ARGUMENTS, "seed")),
        "delay": Hook(float, LIMIT_ARGUMENTS),
        "rank": Hook(float, LIMIT_ARGUMENTS),
        "next": Hook(int, (*LIMIT_ARGUMENTS, "oldest_s", "newest_s")),
        "on_start": Hook(None, (*LIMIT_ARGUMENTS, "waited_s", "rank")),
        "on_done": Hook(None, (*LIMIT_ARGUMENTS, "seed", "sojourn_s", "outcome", "rank")),
        "retry_after": Hook(int, LIMIT_ARGUMENTS),
    }
    request = "S.task[row]"
    found = COMMON_ARGUMENTS | {
        "seed": "derive(S.task[row].fresh, LIMIT + np.uint64(place - S.instance[S.task[row].instance].cells))",
        "caller": "caller_id(S, row)",
        "present": "S.instance[S.task[row].instance].in_system",
        "waiting": "S.instance[S.task[row].instance].queue_length",
        "oldest_s": "seconds",
        "newest_s": "S.now - S.task[S.instance[S.task[row].instance].queue_tail].arrived",
        "waited_s": "seconds",
        "rank": f"-S.task[row].finish if S.task[row].state == {QUEUED} else 0.0",
        "sojourn_s": "seconds",
        "outcome": "code",
    }

    on_arrival: ClassVar[Callable[..., Any] | None] = None
    delay: ClassVar[Callable[..., Any] | None] = None
    rank: ClassVar[Callable[..., Any] | None] = None
    next: ClassVar[Callable[..., Any] | None] = None
    on_start: ClassVar[Callable[..., Any] | None] = None
    on_done: ClassVar[Callable[..., Any] | None] = None
    retry_after: ClassVar[Callable[..., Any] | None] = None

    @classmethod
    def bounded(cls, concurrency: Concurrency, params: Mapping[str, Any]) -> Concurrency:
        """Return the instance's concurrency model as restricted by this limit."""
        return concurrency

    @classmethod
    def rate_per_s(cls, params: Mapping[str, Any]) -> float | None:
        """Return the sustained request rate that one instance admits, or None if this is not a rate limit."""
        return None

    @classmethod
    def max_concurrent(cls, params: Mapping[str, Any]) -> int | None:
        """Return the most requests that an adaptive limit ever admits at once, or None for other limits. By default,
        this is the parameter `max` of a limit that has a field `limit`."""
        return params.get("max") if "limit" in (cls.client_type().fields or ()) else None

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        """Return the reason of the requests that this limit sheds; none if it only orders or delays them."""
        drops = cls.next is not None and (is_users(cls) or "DROP_OLDEST" in cls.next.__code__.co_names)
        if cls.on_arrival is None and not drops:
            return ()
        if cls.rate_per_s(params) or params.get("rate"):
            return (Reason("rate_limit"),)
        return (Reason("concurrency_limit") if cls.max_concurrent(params) else Reason("admission_control", cls.name),)

    @classmethod
    def needs_queue(cls) -> bool:
        """Return whether the limit only has an effect if requests can queue for a worker."""
        measures = cls.on_start is not None and "waited_s" in cls.on_start.__code__.co_varnames
        return bool(cls.rank or measures or not (cls.on_arrival or cls.delay or cls.on_done))

    @classmethod
    def orders(cls) -> bool:
        """Return whether the limit decides the order of the queue. Only one of a server's limits may."""
        takes_newest = cls.next is not None and "TAKE_NEWEST" in cls.next.__code__.co_names
        return cls.rank is not None or takes_newest


def bounded(concurrency: Concurrency, limits: Iterable[PluginChoice]) -> Concurrency:
    """Return an instance's concurrency model as restricted by all of its limits."""
    for limit in limits:
        concurrency = LIMITS[limit.name].bounded(concurrency, limit.params)
    return concurrency


def register(kind: type[Limit]) -> type[Limit]:
    """Register a limit under its name. Raise PluginError if the class is invalid."""
    if kind.rank and kind.next:
        raise PluginError(
            f"limit {kind.__name__}: has both rank and next, which both pick a request; remove one of them"
        )
    return register_hook_plugin(kind, LIMITS)
