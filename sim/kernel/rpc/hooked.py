"""Classes whose functions compiled code calls by address, with records of their own: policies, filters, limits, steps.

Built in or a user's, any number of them costs the kernel no compilation. A hook asks for what it needs by the names of
its parameters.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Mapping
from typing import Any, ClassVar, NamedTuple, TypeVar

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import Unit, kernel
from sim.core.compiled.keys import LIMIT
from sim.core.compiled.row_types import row
from sim.core.errors import PluginError
from sim.core.plugins import source_of
from sim.kernel.rpc.client_queues import count_before, count_others, count_out, waited_s
from sim.kernel.rpc.filters import PEERS_START, SCRATCH, choose_version, endpoint_of
from sim.kernel.rpc.hash_tables import find_table, lookups_of, servers_in
from sim.kernel.state.codes import CONNECT_TIMEOUT, ERROR, NONE, OUTCOMES, TIMEOUT
from sim.kernel.state.hooks import HOOK, entries_of, records, reported_of, state_at
from sim.kernel.state.requests import key_of, labels_of, priority_of
from sim.kernel.state.tables import ATTEMPTS

WORD_TYPES = ("i8", "f8")
WHOLE = ("integer", "flag", "outcomes", "failures", "label")
"""Kinds of parameters that are whole numbers in a record."""
RETURNS: dict[Any, str] = {float: "return np.float64({}).view(np.int64)", int: "return {}", None: "{}\n    return 0"}


class Hook(NamedTuple):
    """What a hook returns, and the parameters that it may have."""

    returns: Any
    offers: tuple[str, ...]


CARRIED = ("key", "priority", "labels", "deadline")
"""What a hook may ask for of the request that it is about: what it is about (traffic's `key:`); how important it is;
its labels, of which a parameter of kind `label` is one: `labels & client.mine`; the simulated time at which its caller
gives up, or inf."""

FOUND = {
    "client": "records(S, S.cell[place].client, 1, client_type)[0]",
    "now": "S.now",
    "seed": "seed",
    "key": "key_of(S, {request}.source, {request}.index)",
    "priority": "priority_of(S, {request}.source, {request}.index)",
    "labels": "labels_of(S, {request}.source)",
    "deadline": "{request}.due",
}
"""What most kinds of hooks may ask for, and the expression that finds it, of the state S and the arguments of HOOK."""


@kernel()
def view_of(S, listing):
    """The endpoints of a list that a client knows."""
    known = S.listing[listing]
    return S.member[known.start : known.start + known.count]


@kernel()
def peers_of(S, row):
    """The listed endpoints that a call may go to: the canaries or the others, where its service has canaries."""
    listing, service = S.channel[S.call[row].channel].listed, S.service[S.edge[S.call[row].edge].service]
    if service.first_new == service.canary_end:
        return view_of(S, listing)
    return S.member[PEERS_START : PEERS_START + choose_version(S, row, listing, PEERS_START)]


@kernel()
def room_of(S, service):
    """Where filters write the endpoints that they leave of a view: room for all of the service."""
    start = S.listing[SCRATCH].start
    return S.member[start : start + S.service[service].instance_count]


@kernel()
def part_of(array, start, count):
    return array[start : start + count]


@kernel()
def instances_of(S, service):
    return S.instance[service.first_instance : service.first_instance + service.instance_count]


@kernel()
def caller_of(S, row):
    """A number for who sent an attempt: an instance, or clients of a source who know the same."""
    task = S.task[row]
    return ATTEMPTS + task.source if task.client_instance == NONE else task.client_instance


@kernel()
def number_of(S, client):
    """Which instance of its service a client is: 0 for the first one, and for clients of traffic."""
    return 0 if client == NONE else client - S.service[S.instance[client].service].first_instance


@kernel()
def outcome_of(failure):
    """How an attempt ended, for those who do not ask why it timed out."""
    return TIMEOUT if failure == CONNECT_TIMEOUT else failure


FUNCTIONS = (
    caller_of,
    count_before,
    count_others,
    count_out,
    derive,
    endpoint_of,
    entries_of,
    find_table,
    instances_of,
    key_of,
    labels_of,
    lookups_of,
    number_of,
    outcome_of,
    part_of,
    peers_of,
    priority_of,
    records,
    reported_of,
    room_of,
    servers_in,
    view_of,
    waited_s,
)
NAMES: dict[str, Any] = {function.__name__: function for function in FUNCTIONS}
NAMES |= {"ERROR": ERROR, "LIMIT": LIMIT, "SCRATCH": SCRATCH, "state_at": state_at, "np": np, "__name__": __name__}
"""What such expressions may use."""


class Hooked:
    """Base of such classes. Their hooks are compiled: plain Python over numbers and records, modified in place."""

    noun: ClassVar[str]
    """What errors call such a class."""
    hooks: ClassVar[Mapping[str, Hook]] = {}
    found: ClassVar[Mapping[str, str]] = FOUND
    """As FOUND, for all that its hooks offer; `HOOK.NAME` for what a hook finds elsewhere."""
    request: ClassVar[str] = ""
    """The expression that finds a call or a task of the request that a hook is about."""

    name: ClassVar[str]
    also: ClassVar[tuple[str, ...]] = ()
    """What other systems call it; subclasses have names of their own."""
    parameters: ClassVar[dict[str, Any]] = {}
    """Human parameters by name (`sim.core.parameters.Parameter`). Each is a field of the client's record; a
    list only where `client_state` has it as an array, or `server_state` has a field for each endpoint."""
    one_of: ClassVar[tuple[str, ...]] = ()
    """Parameters of which a scenario gives exactly one."""
    rising: ClassVar[tuple[str, ...]] = ()
    """Parameters in this order: each must be at most as large as the next one."""

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        """What is wrong with these parameters together, and what to write; empty if nothing is."""
        return ""

    client_state: ClassVar[dict[str, str]] = {}
    """The other fields of the client's record, "i8" or "f8", or "100i8" for an array; they start at 0."""
    server_state: ClassVar[dict[str, str]] = {}
    """Fields of a record for every endpoint of the service."""

    @classmethod
    def client_fields(cls) -> dict[str, str]:
        """All fields of the client's record, its parameters last."""
        own = cls.client_state
        others = {name: rule.kind for name, rule in cls.parameters.items() if name not in own and not rule.is_list}
        return own | {name: "i8" if kind in WHOLE else "f8" for name, kind in others.items()}

    @classmethod
    def client_type(cls) -> np.dtype[Any]:
        return _record_type(cls.client_fields())

    @classmethod
    def server_type(cls) -> np.dtype[Any]:
        return _record_type(cls.server_state)

    @classmethod
    def image(cls, params: Mapping[str, Any], server_count: int) -> np.ndarray:
        """The initial client record and server records, as int64 words."""
        client = np.zeros(1, cls.client_type())
        servers = np.zeros(server_count, cls.server_type())
        fields = cls.client_fields()
        for name, value in params.items():
            if name not in fields:
                servers[name] = value
            elif client[name].ndim > 1:
                client[name][0, : len(value)] = value
            else:
                client[name] = bits_of(value) if isinstance(value, tuple) else value
        return np.concatenate([client.view(np.int64), servers.view(np.int64)])


def bits_of(outcomes: tuple[str, ...]) -> int:
    """A bit for each outcome, by its code. A connection that is not open in time is a timeout too."""
    codes = {CONNECT_TIMEOUT if outcome == "connect_timeout" else OUTCOMES.index(outcome) for outcome in outcomes}
    return sum(1 << code for code in codes | ({CONNECT_TIMEOUT} if TIMEOUT in codes else set()))


def _record_type(fields: dict[str, str]) -> np.dtype[Any]:
    return row(*(fields or {"unused": "i8"}).items())


Kind = TypeVar("Kind", bound=type[Hooked])


def enter(kind: Kind, into: dict[str, Kind]) -> Kind:
    """Make a class known by its name. Raises PluginError where the class is not usable."""
    where = f"{kind.noun} {kind.__name__}"
    if not getattr(kind, "name", "").partition("@")[0].isidentifier():
        raise PluginError(f"{where}: needs `name`, an identifier by which scenarios call it; write e.g. name = 'mine'")
    for fields in (kind.client_state, kind.server_state):
        for name, word in fields.items():
            if word.lstrip("0123456789") not in WORD_TYPES:
                raise PluginError(f"{where}: state {name!r}: got {word!r}; must be 'i8' (integer) or 'f8' (float)")
    for hook, (_, offers) in kind.hooks.items():
        function = inspect.getattr_static(kind, hook, None)
        if function is None:
            continue
        function = getattr(function, "__func__", function)
        function = getattr(function, "py_func", function)
        for name in inspect.signature(function).parameters:
            if name not in offers:
                raise PluginError(f"{where}: {hook} asks for {name}; it may ask for {', '.join(offers)}")
        setattr(kind, hook, staticmethod(function))
    into[kind.name] = kind
    return kind


_known: dict[type[Hooked], dict[str, int]] = {}


def addresses(kind: type[Hooked]) -> dict[str, int]:
    """The address of each hook, 0 where there is none; compiled on first use. Raises PluginError where one does not
    compile."""
    if kind not in _known:
        unit = Unit(re.sub(r"\W", "-", f"{kind.noun}-{kind.name}"), source_of(kind))
        own = [hook for hook in kind.hooks if getattr(kind, hook, None) is not None]
        entries = {hook: unit.entry(*HOOK)(_bind(kind, hook)) for hook in own}
        try:
            _known[kind] = {hook: unit.address(entries[hook]) if hook in entries else 0 for hook in kind.hooks}
        except Exception as error:  # Numba lets its inner errors through, a KeyError for a field for one
            raise PluginError(f"{kind.noun} {kind.name}: {_reason(error)}") from error
    return _known[kind]


def _bind(kind: type[Hooked], hook: str) -> Any:
    """A function of the signature HOOK that calls a hook with what it asks for.

    The adapter is generated from text because Numba needs the number and the types of a call's arguments at compile
    time, and each hook chooses its own. A single adapter would have to compute every argument on every call. The text
    consists of the hook's name and the expressions in `Hooked.found` and `RETURNS`; nothing comes from a scenario.
    """
    function = getattr(kind, hook)
    found = [kind.found.get(f"{hook}.{name}", kind.found[name]) for name in inspect.signature(function).parameters]
    asked = ", ".join(found).format(request=kind.request)
    lines = f"def {hook}(address, row, seed, place, seconds, code):\n    S = state_at(address)\n    "
    names = NAMES | {"function": function, "client_type": kind.client_type(), "server_type": kind.server_type()}
    exec(lines + RETURNS[kind.hooks[hook].returns].format(f"function({asked})"), names)
    return names[hook]


def _reason(error: Exception) -> str:
    """One sentence about why a hook does not compile."""
    for cause in (error, error.__cause__, error.__context__):
        if isinstance(cause, KeyError):
            return f"a hook uses the undeclared field {cause.args[0]!r}; declare it in client_state or server_state"
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    told = next((line for line in lines[1:] if not line.startswith(("File ", ">>>", "During"))), "".join(lines[:1]))
    return f"a hook does not compile: {told[:200]}; hooks are Numba code, and make no arrays"
