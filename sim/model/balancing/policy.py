"""The base class of load-balancing policies, and their registry."""

from collections.abc import Callable, Mapping
from functools import cache
from inspect import signature
from typing import Any, ClassVar

from sim.core.errors import PluginError
from sim.kernel.rpc.hooked import COMMON_ARGUMENTS, REQUEST_ARGUMENTS, Hook, HookPlugin, register_hook_plugin

POLICIES: dict[str, type[Policy]] = {}
SPECIALIZED: dict[str, type[Policy]] = {}
"""Faster implementations of policies for large services. Scenarios cannot name them."""
NOBODY = -1
"""Value that `pick` returns if no server may get the request. The attempt then fails as `unavailable`."""


class Policy(HookPlugin):
    """A balancing policy: hooks over the state of one client towards one service.

    Each hook takes any subset of its listed parameters, in any order:

    - `pick(client, view, servers, now, seed) -> int`: the endpoint to send to, one of `view` (asked where there is a
      choice), or `NOBODY`. It may also ask for what the request carries: `key`, `priority`, `labels`, `deadline`
      (`sim.kernel.rpc.hooked.REQUEST_ARGUMENTS`); and for `client_number`: 0, 1 … for the instances of a calling
      service; and for `view_id`, a hash of `view` that is 0 if unknown;
    - `on_send(client, servers, now, endpoint)`: an attempt is sent to `endpoint`;
    - `on_response(client, servers, now, started, endpoint, outcome, report)`: the client learns how the attempt that
      it sent at `started` ended: the answer, a refusal or reset, its own timeout or cancellation (`outcome` is a code
      of `sim.kernel.state.codes`, 0 is ok). `report` is what the server says about its load in an answer
      (`sim.kernel.state.metric_tables.REPORT`; `report.known` is 0 if it says nothing);
    - `on_view_change(client, view, servers, now)`: on first use and whenever the client's view changes;
    - `probe(client, view, servers, now, seed, number) -> int`: called after each attempt with `number` 0, 1, 2 …: which
      endpoint to ask about its load, -1 for no more;
    - `on_report(client, servers, now, started, endpoint, report)`: the answer to a probe that was sent at `started`;
    - `on_idle(client, servers, now, endpoint)`: a server that has started, or has nothing left to do, tells one of its
      clients;
    - `fill(client, view, servers, table, seed)`: write what `pick` may then ask for as `table` (int64, all 0 before,
      with the `table_words` that the class asks for). All clients that know the same servers share it, so it may depend
      on nothing but the initial records. `seed` is the same for all of them.

    `view` (int32, shape (n,)) lists the endpoints that the client knows, as ordinals in the service; `servers` has a
    record for every endpoint of the service, so state survives its leaving the view. Records' fields are read and
    changed by name. `uniform(seed, k)`, k = 0, 1 …, are the attempt's own draws. A policy sees nothing else, unless
    it declares `perfect_knowledge`: then `pick` may ask for `world`, the service's true instance rows
    (`world[endpoint].in_system` and the other fields of `sim.kernel.state.service_tables.INSTANCE`; read only).
    """

    noun = "policy"
    hooks = {
        "pick": Hook(
            int, ("client", "view", "servers", "now", *REQUEST_ARGUMENTS, "client_number", "table", "seed", "view_id")
        ),
        "on_send": Hook(None, ("client", "servers", "now", "endpoint")),
        "on_response": Hook(None, ("client", "servers", "now", "started", "endpoint", "outcome", "report")),
        "on_view_change": Hook(None, ("client", "view", "servers", "now")),
        "probe": Hook(int, ("client", "view", "servers", "now", "seed", "number")),
        "on_report": Hook(None, ("client", "servers", "now", "started", "endpoint", "report")),
        "on_idle": Hook(None, ("client", "servers", "now", "endpoint")),
        "fill": Hook(None, ("client", "view", "servers", "table", "seed")),
    }
    request = "S.call[place]"
    found = COMMON_ARGUMENTS | {
        "client_number": "client_ordinal(S, S.call[place].client)",
        "client": "arena_records(S, S.channel[row].client, 1, client_type)[0]",
        "servers": "arena_records(S, S.channel[row].servers, S.service[S.channel[row].service].instance_count, "
        "server_type)",
        "view": "servers_in_view(S, S.channel[row].listing)",
        "view_id": "_list_identity(S, S.channel[row].listing)",
        "world": "service_instance_rows(S, S.service[S.channel[row].service])",
        "endpoint": "place",
        "started": "seconds",
        "outcome": "code",
        "number": "place",
        "report": "load_report_table(S)[np.int64(seed) if code <= ERROR else S.reported_length - 1]",
        "table": "array_slice(lookup_tables(S), find_table(S, row) + 1, S.lookup_words - 1)",
        "fill.table": "array_slice(lookup_tables(S), place + 1, S.lookup_words - 1)",
        "fill.view": "table_servers(S, row, place)",
    }

    perfect_knowledge: ClassVar[bool] = False
    compares: ClassVar[int | str | None] = None
    """The number of servers whose load this policy compares for each request (0: all, 1: it ignores load), or the name
    of the parameter that sets that number; None if unknown. `dsim explain` uses it."""
    _follows_load: ClassVar[bool] = False
    """Whether it moves on from busy servers, in a way that `compares` cannot describe."""
    _needs_idle_servers: ClassVar[bool] = False
    """For `dsim explain`: whether it reacts to load only while some server has no request at all."""
    takes_first: ClassVar[bool] = False
    """For `dsim explain`: whether one server gets all requests while it is reachable."""
    repeats: ClassVar[bool] = False
    """For `dsim explain`: whether the compared servers are drawn with replacement."""
    draws_full: ClassVar[bool] = False
    """Whether this policy may pick a server that has reached its `maxconn` under `limit: haproxy`, so that the request
    is queued for that server."""
    by_connection: ClassVar[str] = ""
    """Name of the policy that replaces this one, with the same `weights`, when balancing per connection."""
    retries_at: ClassVar[str] = "any"
    """The value of `Retry.server` that matches the modelled load balancer: which servers it may send a retry to."""
    pick: ClassVar[Callable[..., Any]]
    on_send: ClassVar[Callable[..., Any] | None] = None
    on_response: ClassVar[Callable[..., Any] | None] = None
    on_view_change: ClassVar[Callable[..., Any] | None] = None
    probe: ClassVar[Callable[..., Any] | None] = None
    on_report: ClassVar[Callable[..., Any] | None] = None
    on_idle: ClassVar[Callable[..., Any] | None] = None
    fill: ClassVar[Callable[..., Any] | None] = None

    @classmethod
    def table_words(cls, params: Mapping[str, Any], server_count: int) -> int:
        """Return the size, in 64-bit words, of the key-to-server lookup table that the `fill` hook needs for
        `server_count` servers."""
        return 0

    @classmethod
    def _implementation(cls, params: Mapping[str, Any], servers: int) -> type[Policy]:
        """Return the class that runs this policy: itself, or one of `SPECIALIZED` that picks the same servers."""
        return cls

    @classmethod
    def goes_by_key(cls) -> bool:
        """Return whether the policy picks a server by the request's key."""
        return "key" in _parameter_names(cls.pick)

    @classmethod
    def needs_reports(cls) -> bool:
        """Return whether the policy needs load reports from servers."""
        reads_report = cls.on_response is not None and "report" in _parameter_names(cls.on_response)
        return reads_report or cls.probe is not None or cls.on_idle is not None


@cache
def _parameter_names(hook: Callable[..., Any]) -> frozenset[str]:
    return frozenset(signature(hook).parameters)


def register(policy: type[Policy]) -> type[Policy]:
    """Register a policy under its name. Raise PluginError if the class is invalid."""
    if not hasattr(policy, "pick"):
        raise PluginError(f"policy {policy.__name__}: needs the hook `pick(view, …)`; see sim.model.balancing.Policy")
    if policy.perfect_knowledge:
        policy.hooks = Policy.hooks | {"pick": Hook(int, (*Policy.hooks["pick"].offers, "world"))}
    return register_hook_plugin(policy, POLICIES)


def specialized(policy: type[Policy]) -> type[Policy]:
    return register_hook_plugin(policy, SPECIALIZED)
