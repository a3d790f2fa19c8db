"""The base class of client filters, and their registry."""

import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar, NamedTuple

from sim.core.compiled.jit import f8, i8, kernel
from sim.core.compiled.user_hooks import is_users
from sim.core.units import format_duration
from sim.kernel.rpc.filters import AS_PLANNED, CANCEL_OTHERS, NO_OTHER
from sim.kernel.rpc.hooked import COMMON_ARGUMENTS, REQUEST_ARGUMENTS, Hook, HookPlugin, register_hook_plugin
from sim.kernel.state.codes import UNDER_WAY
from sim.model import CallPolicy
from sim.model.reasons import Reason, Reasons

__all__ = [
    "ANSWER",
    "AS_PLANNED",
    "CANCEL_OTHERS",
    "FILTERS",
    "NO_OTHER",
    "SEND",
    "UNDER_WAY",
    "Bound",
    "Filter",
    "refuse",
    "register",
]

FILTERS: dict[str, dict[str, type[Filter]]] = {
    stage: {}
    for stage in (
        "cache",
        "hedge",
        "retry",
        "budget",
        "filters",
        "breaker",
        "eject",
        "subset",
        "locality",
        "stick",
        "limit",
    )
}
"""Filter classes by stage and name. Each stage is a key of call policies. A call gets its deadline, passes its filters
in this order, and then reaches the balancing policy, the attempt timeout and the transport."""

SEND, ANSWER = 0.0, -1.0
"""Return values of a call filter's `admit` hook: send the attempt, or complete it successfully without sending it."""


CANDIDATE_ARGUMENTS = ("view", "listed", "peers", "version", "room", "slots")
"""Parameters of the `candidates` hook that describe the available servers."""
SESSION_ARGUMENTS = ("state", "table")
"""Names of the hook parameters for session affinity (`stick`) filters: the kernel's state, and the client's session
table (`sim.kernel.rpc.sessions`)."""
_SELECTION_ARGUMENTS: tuple[str, ...] = (
    "client",
    "servers",
    "now",
    *CANDIDATE_ARGUMENTS,
    *REQUEST_ARGUMENTS,
    "client_number",
)
_SELECTION_ARGUMENTS += (*SESSION_ARGUMENTS, "first_instance", "seed")


@kernel()
def inputs_changed(client, inputs):
    """Return whether a filter's server lists may differ from those of its previous call."""
    has_changed = inputs == 0 or inputs != client.inputs
    client.inputs = inputs
    return has_changed


@kernel(f8, i8, inline=True)
def refuse(outcome):
    """Return the value with which `admit` fails an attempt with `outcome`, without sending it."""
    return -1.0 - outcome


RETRY_ARGUMENTS = ("sent", "others", "active", "retrying", "call_seed")
"""Parameters of the hooks that decide about a retry or a hedge."""


def too_few_calls_reason(calls_per_s: float, window_s: float, minimum: int, qualifier: str = "") -> str:
    """Explain why a filter, such as a circuit breaker, can never collect `minimum` calls in its window at this call
    rate, or return an empty string if it might."""
    calls = calls_per_s * window_s
    if calls + 4.0 * math.sqrt(calls) >= minimum:
        return ""
    return f"it needs {minimum:,} calls{qualifier} in {format_duration(window_s)}, and gets about {calls:,.0f}"


class Bound(NamedTuple):
    """A client's limit on concurrent calls or calls per second, for a whole service or for each of its servers."""

    most: float
    is_rate: bool = False
    is_per_server: bool = False


def client_bounds(
    limits: Iterable[tuple[str, Mapping[str, Any]]], connections: int | None, streams: int | None, by_connection: bool
) -> list[Bound]:
    """Return the limits on concurrent calls or calls per second that a client's call policy imposes, through its limit
    filters (given as (name, parameters)) and its connection pool."""
    found = [FILTERS["limit"][name].bound(params) for name, params in limits if name in FILTERS["limit"]]
    if connections is not None and streams is not None:
        found.append(Bound(connections * streams, is_per_server=not by_connection))
    return [bound for bound in found if bound is not None]


QUEUE_ARGUMENTS = "under_way", "waiting", "in_line", "waited_s"


class Filter(HookPlugin):
    """A filter of the calls of one client along one edge: from a caller's endpoint to another, with one policy.

    Each hook takes any subset of its listed parameters, in any order. `client` and `servers` are records, whose fields
    it reads and changes by name. Times are in seconds. `now` is the simulated time, `uniform(seed, k)`, k = 0, 1 …, are
    the attempt's own draws, `outcome` is a code of `sim.kernel.state.codes` (0: ok). `admit`, `candidates` and
    `next_attempt` may also ask for what the request carries: `key`, `priority`, `labels`, `deadline`
    (`sim.kernel.rpc.hooked.REQUEST_ARGUMENTS`).

    - `admit(client, servers, now, view, seed) -> float`: may an attempt leave? `SEND`; `refuse(SHED)`, or another
      outcome; `ANSWER` with ok, as a cache does; or ask again after so many seconds, with the same `seed`. Count what
      an attempt uses up in `on_send`, since another filter may still refuse it.
    - `candidates(client, servers, now, view, seed) -> int`: move the endpoints among which the balancer may choose to
      the front of `view`, and return their number. `listed` has those too that the client's own health checks found
      dead; to choose among them, write them to `room`, which begins as `view` does and is long enough for all.
      `version` is a number that changes when `listed` does. `peers` are those of `listed` on the call's side of a
      roll-out: the canaries, or the others. `slots` is the number of instances with which the service started.
    - `admit_to(client, servers, now, endpoint) -> float`: may the attempt go to the server that the balancer picked?
      The answer is as that of `admit`. A call that belongs to this server, by its session (`stick`) or because the
      balancer goes by its `key`, asks again only when an attempt there has ended.
    - `next_attempt(client, now, sent, outcome, wait_s, seed) -> float`: `sent` attempts were made, and one of them
      failed. Return the seconds until the next one leaves, which replace what was said before, or `NO_OTHER`. `wait_s`
      is the answer of the filters further out. `failure` is the outcome, or `CONNECT_TIMEOUT` where the connection was
      not open in time. `active` attempts of this client to the same service are under way, and
      `retrying` of its calls have a retry that is planned or under way. `call_seed` is the call's own: the seed of its
      n-th attempt (0, 1 …) is `derive(call_seed, n)`. `others` says whether the call still waits for another attempt.
      If the attempt was `SHED`, `retry_after_s` is the response's `Retry-After`, or 0 without one.
    - `may_copy(client, now, active, retrying) -> float`: a copy of a request that is still under way is due. `SEND`;
      `NO_OTHER`, and the call waits for the attempts that it has; or the seconds until the copy leaves.
    - `on_send(client, servers, now, endpoint, attempt)`: an attempt leaves for an endpoint, its call's first (1) or a
      later one.
    - `on_response(client, servers, now, started, endpoint, outcome, seed)`: the client learns how the attempt that it
      sent at `started` ended: by an answer, a refusal, a reset, its own timeout or a cancellation.

    A filter that `queues` keeps calls in a queue at their client. A call joins it when `admit` returns seconds. It asks
    again after that time (`math.inf`: never), and whenever it is first in the queue and an attempt has ended. `admit`
    may ask for the attempts `under_way`, for the calls queued ahead of this one (`waiting`) and all others
    there (`in_line`), and how long it has waited (`waited_s`). To let nobody overtake, return `SEND` only where
    `waiting` is 0.

    A filter that `hedges` lets several attempts be under way at once. Each goes to a server that the call is not asking
    already, if there is one. Then `next_attempt` is also asked when an attempt has just left (`outcome` is
    `UNDER_WAY`), and when one of several has succeeded. After `NO_OTHER` a call waits for the attempts that are
    left, or, once one has succeeded, ignores them. `AS_PLANNED` does the same, and lets the next copy leave as it
    was planned. `CANCEL_OTHERS` ends the call with this outcome, and cancels the others at their servers.

    Records are reset when the client's process crashes.
    """

    noun = "filter"
    hooks = {
        "admit": Hook(
            float, ("client", "servers", "now", "view", *REQUEST_ARGUMENTS, *QUEUE_ARGUMENTS, "client_number", "seed")
        ),
        "candidates": Hook(int, _SELECTION_ARGUMENTS),
        "_cache_key": Hook(int, (*_SELECTION_ARGUMENTS, "inputs")),
        "admit_to": Hook(float, ("client", "servers", "now", "endpoint", *REQUEST_ARGUMENTS, *QUEUE_ARGUMENTS, "seed")),
        "next_attempt": Hook(
            float,
            (
                *("client", "now", *REQUEST_ARGUMENTS, "outcome", "failure", "wait_s", *RETRY_ARGUMENTS, "seed"),
                "retry_after_s",
            ),
        ),
        "may_copy": Hook(float, ("client", "now", *REQUEST_ARGUMENTS, *RETRY_ARGUMENTS, "seed")),
        "on_send": Hook(None, ("client", "servers", "now", "endpoint", "attempt")),
        "on_response": Hook(
            None, ("client", "servers", "now", "started", "endpoint", "outcome", "key", *SESSION_ARGUMENTS, "seed")
        ),
    }
    request = "S.call[row]"
    found = COMMON_ARGUMENTS | {
        "servers": "arena_records(S, S.cell[place].servers, S.cell[place].server_count, server_type)",
        "view": "servers_in_view(S, SCRATCH)",
        "admit.view": "servers_in_view(S, S.channel[S.call[row].channel].listing)",
        "listed": "servers_in_view(S, S.channel[S.call[row].channel].listed)",
        "peers": "eligible_servers(S, row)",
        "inputs": "np.int64(_filter_inputs(S))",
        "version": "S.channel[S.call[row].channel].listed",
        "room": "candidate_buffer(S, S.channel[S.call[row].channel].service)",
        "slots": "S.service[S.channel[S.call[row].channel].service].initial_count",
        "first_instance": "S.service[S.channel[S.call[row].channel].service].first_instance",
        "under_way": "count_in_flight(S, row)",
        "waiting": "count_queued_ahead(S, row)",
        "in_line": "count_other_waiters(S, row)",
        "waited_s": "time_queued_s(S, row)",
        "sent": "S.call[row].attempt",
        "call_seed": "S.call[row].fresh",
        "others": "S.call[row].first_attempt >= 0",
        "outcome": "code",
        "next_attempt.outcome": "attempt_outcome(code)",
        "failure": "code",
        "wait_s": "seconds",
        "retry_after_s": "S.call[row].retry_after",
        "active": "S.channel[S.call[row].channel].active",
        "retrying": "S.channel[S.call[row].channel].retrying",
        "started": "S.task[row].sent",
        "endpoint": "attempt_server_ordinal(S, row)",
        "admit_to.endpoint": "code",
        "on_response.seed": "S.task[row].fresh",
        "attempt": "S.call[S.task[row].call].attempt",
        "on_response.key": "S.task[row].key",
        "client_number": "client_ordinal(S, S.call[row].client)",
        "state": "S",
        "table": "S.cell[place].table",
    }

    stage: ClassVar[str] = "filters"
    """The call policy key that selects this filter. If a filter is named after its stage, its parameters may be written
    directly under that key."""
    excludes: ClassVar[str] = ""
    """The name of a filter stage that this filter replaces in a wider call policy, and the reverse. Unless the filter
    is built in, one policy cannot have both."""
    _combines: ClassVar[bool] = False
    """Whether it works together with the stage `excludes` in a policy that names both."""
    hedges: ClassVar[bool] = False
    queues: ClassVar[bool] = False
    is_shared: ClassVar[bool] = False
    """Whether all calls from a client to a service share this filter's state, regardless of their endpoints."""
    _is_stateless: ClassVar[bool] = False
    """Whether its records hold only what follows from the server lists, so that clients can share them."""
    ties: ClassVar[bool] = False
    """Whether this filter sends tied requests: the server that starts one copy of a request cancels the others
    (`sim.kernel.rpc.tied_requests`)."""

    def __init_subclass__(cls) -> None:
        """Stop caching in a plugin that changes how a built-in filter selects its servers."""
        cls._is_stateless = vars(cls).get("_is_stateless", False)
        if not cls.__module__.startswith("sim.") and {"candidates", "on_send", "on_response"} & vars(cls).keys():
            cls._cache_key = None

    @classmethod
    def adapted(cls, params: Mapping[str, Any], policy: CallPolicy, has_canaries: bool) -> Mapping[str, Any]:
        """Return the parameters adjusted to the call's other policies, and to whether the service has canaries.

        The result may also set other fields of the client's record.
        """
        return params

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        """Return why the filter can never act with this many servers and calls per client, or an empty string if it
        can."""
        return ""

    @classmethod
    def bound(cls, params: Mapping[str, Any]) -> Bound | None:
        """Return the sustained load that a `limit` filter allows, so that reports can name it as the bottleneck."""
        return None

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        """Return the reason of the attempts that this filter refuses; none if it admits all."""
        if cls.admit is None and cls.admit_to is None:
            return ()
        if cls.stage == "breaker":
            return (Reason("breaker"),)
        if cls.stage != "limit":
            return (Reason("client_filter", cls.name),) if is_users(cls) else ()
        bound = cls.bound(params)
        return (Reason("client_limit", "throttle" if not bound else "rate limiter" if bound.is_rate else "bulkhead"),)

    admit: ClassVar[Callable[..., Any] | None] = None
    candidates: ClassVar[Callable[..., Any] | None] = None
    _cache_key: ClassVar[Callable[..., Any] | None] = None
    """A hook that runs before `candidates`, and returns a number from 0 on that determines its result, together with
    the server lists and the filter's initial state. `candidates` then runs only if that result is not cached. The hook
    must not write to `view`; `sim.kernel.rpc.filters.KEEP_ALL` lists its special results."""
    admit_to: ClassVar[Callable[..., Any] | None] = None
    next_attempt: ClassVar[Callable[..., Any] | None] = None
    may_copy: ClassVar[Callable[..., Any] | None] = None
    on_send: ClassVar[Callable[..., Any] | None] = None
    on_response: ClassVar[Callable[..., Any] | None] = None


def register(kind: type[Filter]) -> type[Filter]:
    """Register a filter under its stage and name. Raise PluginError if the class is invalid."""
    return register_hook_plugin(kind, FILTERS[kind.stage])
