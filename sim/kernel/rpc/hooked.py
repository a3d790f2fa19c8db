"""Base class and compilation of plugins with hooks: balancing policies, filters, limits and steps.

The kernel calls hooks by address, so adding a built-in or user-defined class never recompiles it. A hook selects its
inputs by the names of its parameters.
"""

import inspect
import re
from collections.abc import Mapping, MutableMapping
from dis import get_instructions
from functools import lru_cache
from pathlib import Path
from types import FunctionType
from typing import Any, ClassVar, NamedTuple

import numpy as np

from sim.core.compiled.code_summaries import GENERATED_SOURCE
from sim.core.compiled.draws import derive
from sim.core.compiled.jit import CompilationUnit, kernel
from sim.core.compiled.keys import LIMIT
from sim.core.compiled.row_types import row
from sim.core.compiled.user_hooks import fingerprint, is_users
from sim.core.errors import PluginError
from sim.core.user_files import is_user_file
from sim.kernel.rpc.client_queues import count_in_flight, count_other_waiters, count_queued_ahead, time_queued_s
from sim.kernel.rpc.filters import PEERS, SCRATCH, SCRATCH_START, _filter_inputs, attempt_server_ordinal
from sim.kernel.rpc.hash_tables import find_table, lookup_tables, table_servers
from sim.kernel.rpc.server_lists import view_identity
from sim.kernel.state.codes import CONNECT_TIMEOUT, ERROR, NONE, OUTCOMES, TIMEOUT
from sim.kernel.state.hooks import HOOK, arena_records, cache_entries, load_report_table, state_at
from sim.kernel.state.requests import request_key, request_labels, request_priority
from sim.kernel.state.tables import ATTEMPTS

WORD_TYPES = ("i8", "f8")
INTEGER_KINDS = ("integer", "flag", "outcomes", "failures", "label")
"""The kinds of scenario parameter that are stored as integers in a plugin's compiled state record."""
RETURNS: dict[Any, str] = {float: "return np.float64({}).view(np.int64)", int: "return {}", None: "{}\n    return 0"}


class Hook(NamedTuple):
    """Signature of a hook: its return type, and the parameter names that it may use."""

    returns: Any
    offers: tuple[str, ...]


REQUEST_ARGUMENTS = ("key", "priority", "labels", "deadline")
"""Hook parameters that describe the current request: its key (`key:` in traffic); its priority; its label bits, to be
tested against a parameter of kind `label` as in `labels & client.mine`; and its deadline in simulated time, or inf."""

COMMON_ARGUMENTS = {
    "client": "arena_records(S, S.cell[place].client, 1, client_type)[0]",
    "now": "S.now",
    "seed": "seed",
    "key": "{request}.key",
    "priority": "request_priority(S, {request}.source, {request}.index)",
    "labels": "request_labels(S, {request}.source)",
    "deadline": "{request}.due",
}
"""Parameters available to most hooks, each with the expression that computes it from the state S and HOOK's
arguments."""


@kernel()
def servers_in_view(S, listing):
    """Return the servers in a client's list, as ordinals in their service."""
    known = S.listing[listing]
    return S.member[known.start : known.start + known.count]


@kernel()
def eligible_servers(S, row):
    """Return the registered servers that a call may use: only its side of the split, if the service has canaries."""
    return servers_in_view(S, PEERS)


@kernel()
def _list_identity(S, listing):
    return np.int64(S.listing[listing].identity if listing == SCRATCH else view_identity(S, listing))


@kernel()
def candidate_buffer(S, service):
    """Return the buffer to which filters write the servers that they keep. It can hold all instances of the service."""
    return S.member[SCRATCH_START : SCRATCH_START + S.service[service].instance_count]


@kernel()
def array_slice(array, start, count):
    return array[start : start + count]


@kernel()
def service_instance_rows(S, service):
    return S.instance[service.first_instance : service.first_instance + service.instance_count]


@kernel()
def caller_id(S, row):
    """Return an ID for the sender of a call attempt: its instance, or the client group of its traffic class."""
    task = S.task[row]
    return ATTEMPTS + task.source if task.client_instance == NONE else task.client_instance


@kernel()
def client_ordinal(S, client):
    """Return the index of a calling instance within its service; 0 for external clients (traffic classes)."""
    return 0 if client == NONE else client - S.service[S.instance[client].service].first_instance


@kernel()
def attempt_outcome(failure):
    """Return an attempt's outcome, with a connect timeout reported as an ordinary timeout."""
    return TIMEOUT if failure == CONNECT_TIMEOUT else failure


FUNCTIONS = (
    _filter_inputs,
    _list_identity,
    caller_id,
    count_queued_ahead,
    count_other_waiters,
    count_in_flight,
    derive,
    attempt_server_ordinal,
    cache_entries,
    find_table,
    service_instance_rows,
    request_key,
    request_labels,
    lookup_tables,
    client_ordinal,
    attempt_outcome,
    array_slice,
    eligible_servers,
    request_priority,
    arena_records,
    load_report_table,
    candidate_buffer,
    table_servers,
    servers_in_view,
    time_queued_s,
)
NAMES: dict[str, Any] = {function.__name__: function for function in FUNCTIONS}
NAMES |= {"ERROR": ERROR, "LIMIT": LIMIT, "SCRATCH": SCRATCH, "state_at": state_at, "np": np, "__name__": __name__}
"""Global names available to the expressions that compute hook arguments."""


class HookPlugin:
    """Base class of plugins with compiled hooks: plain Python functions over numbers and mutable records."""

    noun: ClassVar[str]
    """Name of this kind of plugin in error messages."""
    hooks: ClassVar[Mapping[str, Hook]] = {}
    found: ClassVar[Mapping[str, str]] = COMMON_ARGUMENTS
    """The source expression that computes each parameter of this plugin's hooks from the kernel's state, as in
    COMMON_ARGUMENTS. A key `HOOK.NAME` overrides it for one hook."""
    request: ClassVar[str] = ""
    """Expression for the call or task row of the request that a hook is called for."""

    name: ClassVar[str]
    also: ClassVar[tuple[str, ...]] = ()
    """Names that other systems use for this plugin. Subclasses do not inherit them."""
    parameters: ClassVar[dict[str, Any]] = {}
    """Scenario parameters by name (`sim.core.parameters.Parameter`). Each becomes a field of the client record. A list
    is allowed only if `client_state` declares it as an array, or `server_state` declares it as a per-server field."""
    one_of: ClassVar[tuple[str, ...]] = ()
    """Mutually exclusive parameters, of which a scenario must give exactly one."""
    rising: ClassVar[tuple[str, ...]] = ()
    """Parameters whose values must be non-decreasing in this order."""

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        """Return an error message with a fix if the parameters contradict each other, or an empty string."""
        return ""

    client_state: ClassVar[dict[str, str]] = {}
    """Additional state that the plugin keeps for each client, by field name, with its type: "i8", "f8", or an array
    such as "100i8". The fields start at 0."""
    server_state: ClassVar[dict[str, str]] = {}
    """Fields of the record that a client keeps for each server."""

    @classmethod
    def client_fields(cls) -> dict[str, str]:
        """Return the fields of the state that the plugin keeps for each client, with its scenario parameters last."""
        own = cls.client_state
        others = {name: rule.kind for name, rule in cls.parameters.items() if name not in own and not rule.is_list}
        return own | {name: "i8" if kind in INTEGER_KINDS else "f8" for name, kind in others.items()}

    @classmethod
    def client_type(cls) -> np.dtype[Any]:
        return _record_type(cls.client_fields())

    @classmethod
    def server_type(cls) -> np.dtype[Any]:
        return _record_type(cls.server_state)

    @classmethod
    def image(cls, params: Mapping[str, Any], server_count: int) -> np.ndarray:
        """Return the plugin's initial state for one client, followed by its state for each server, as int64 words."""
        client = np.zeros(1, cls.client_type())
        servers = np.zeros(server_count, cls.server_type())
        fields = cls.client_fields()
        for name, value in params.items():
            if name not in fields:
                servers[name] = value
            elif client[name].ndim > 1:
                client[name][0, : len(value)] = value
            else:
                client[name] = outcome_mask(value) if isinstance(value, tuple) else value
        return np.concatenate([client.view(np.int64), servers.view(np.int64)])


def outcome_mask(outcomes: tuple[str, ...]) -> int:
    """Return a bit mask of outcome codes. `timeout` includes connect timeouts."""
    codes = {CONNECT_TIMEOUT if outcome == "connect_timeout" else OUTCOMES.index(outcome) for outcome in outcomes}
    return sum(1 << code for code in codes | ({CONNECT_TIMEOUT} if TIMEOUT in codes else set()))


_cached_row = lru_cache(maxsize=256)(row)
"""NumPy is slow to parse array types such as "100i8", and each client of each run needs the same record types."""


def _record_type(fields: dict[str, str]) -> np.dtype[Any]:
    return _cached_row(*(fields or {"unused": "i8"}).items())


def register_hook_plugin[Kind: type[HookPlugin]](kind: Kind, into: MutableMapping[str, Kind]) -> Kind:
    """Validate a class and register it in `into` under its name. Raise PluginError if it is invalid."""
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


_address_cache: dict[type[HookPlugin], dict[str, int]] = {}
_fingerprints: dict[type[HookPlugin], bytes] = {}
"""What the compiled hooks of each user's class depended on."""


def compiled_hook_addresses(kind: type[HookPlugin]) -> dict[str, int]:
    """Return the address of each hook (0 if undefined), compiling on first use. Raise PluginError if that fails."""
    own = defined_hooks(kind)
    if not own:
        return dict.fromkeys(kind.hooks, 0)
    if is_users(kind):
        try:
            source = fingerprint(getattr(kind, hook) for hook in own)
        except PluginError as error:
            raise PluginError(f"{kind.noun} {kind.name}: {error}") from None
        source += repr((kind.client_fields(), kind.server_state, kind.found, kind.request)).encode()
        if _fingerprints.get(kind) != source:
            _address_cache.pop(kind, None)
        _fingerprints[kind] = source
    if kind not in _address_cache:
        unit, entries = hook_unit(kind)
        try:
            _address_cache[kind] = {hook: unit.address(entries[hook]) if hook in entries else 0 for hook in kind.hooks}
        except Exception as error:  # Numba leaks internal errors, such as KeyError for an unknown field
            reason = _explain_compile_error(error, [getattr(kind, hook) for hook in own])
            raise PluginError(f"{kind.noun} {kind.name}: {reason}") from error
    return _address_cache[kind]


def defined_hooks(kind: type[HookPlugin]) -> list[str]:
    return [hook for hook in kind.hooks if getattr(kind, hook, None) is not None]


def hook_unit(kind: type[HookPlugin]) -> tuple[CompilationUnit, dict[str, FunctionType]]:
    """Return a new compilation unit with the hooks of a class, and the entry point of each hook."""
    adapters = {hook: _make_hook_adapter(kind, hook) for hook in defined_hooks(kind)}
    source = "\n".join(getattr(adapter, GENERATED_SOURCE) for adapter in adapters.values()).encode()
    # Prebuilt code is found by this name, and filters of different stages can share theirs, such as `envoy`.
    name = re.sub(r"\W", "-", f"{kind.noun}-{kind.name}-{kind.__name__}", flags=re.ASCII)
    unit = CompilationUnit(name, source + _fingerprints.get(kind, b""))
    return unit, {hook: unit.entry(*HOOK)(adapter) for hook, adapter in adapters.items()}


def _make_hook_adapter(kind: type[HookPlugin], hook: str) -> Any:
    """Return a function with the signature HOOK that calls a hook with the arguments it names.

    The adapter is generated from text because Numba needs the number and the types of a call's arguments at compile
    time, and each hook chooses its own. A single adapter would have to compute every argument on every call. The text
    consists of the hook's name and the expressions in `HookPlugin.found` and `RETURNS`; nothing comes from a scenario.
    """
    function = getattr(kind, hook)
    found = [kind.found.get(f"{hook}.{name}", kind.found[name]) for name in inspect.signature(function).parameters]
    asked = ", ".join(found).format(request=kind.request)
    lines = f"def {hook}(address, row, seed, place, seconds, code):\n    S = state_at(address)\n    "
    names = NAMES | {"function": function, "client_type": kind.client_type(), "server_type": kind.server_type()}
    source = lines + RETURNS[kind.hooks[hook].returns].format(f"function({asked})")
    exec(compile(source, "<string>", "exec", dont_inherit=True), names)
    setattr(names[hook], GENERATED_SOURCE, source)
    return names[hook]


def _explain_compile_error(error: Exception, hooks: list[Any]) -> str:
    """Return one sentence that explains why a hook does not compile, with its line if that is known."""
    for cause in (error, error.__cause__, error.__context__):
        if isinstance(cause, KeyError):
            uses = (
                f" ({Path(hook.__code__.co_filename).name}:{step.positions.lineno})"
                for hook in hooks
                for step in get_instructions(hook)
                if step.positions and step.argval == cause.args[0]
            )
            advice = f"declare it in client_state or server_state{next(uses, '')}"
            return f"a hook uses the undeclared field {cause.args[0]!r}; {advice}"
    text = re.sub(r"\x1b\[\d+m", "", str(error))
    lines = [line.strip() for line in text.splitlines() if line.strip()]
    lines = [line for line in lines if not line.startswith(("Failed in", "File ", ">>>", "During"))]
    found = re.findall(r'File "(.+?)", line (\d+)', text) + re.findall(r" at (\S+) \((\d+)\)", text)
    places = [(file, line) for file, line in found if file != "<string>" and is_user_file(str(Path(file).resolve()))]
    file, line = places[0] if places else (hooks[0].__code__.co_filename, hooks[0].__code__.co_firstlineno)
    reason = f"{''.join(lines[:1])[:200]} ({Path(file).name}:{line})"
    return f"a hook does not compile: {reason}; hooks are Numba code, which computes with numbers and allocates nothing"
