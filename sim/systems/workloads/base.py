"""The base class of workloads, and their registry."""

__lazy_modules__ = ["sim.systems.workloads.history", "sim.systems.workloads.stored_values"]

from abc import abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.parameters import Parameter
from sim.core.user_code import Extension
from sim.engine.measures.workloads import register_guarantee
from sim.kernel.rpc.hooked import HookPlugin
from sim.systems.python.base import Simulated, adapter
from sim.systems.workloads.history import Operation
from sim.systems.workloads.stored_values import Lookups, StoredValues

if TYPE_CHECKING:
    from sim.systems.data.direct import DirectAccess

WORKLOADS: dict[str, Any] = {}
"""The adapter of each class, by its name in scenarios."""
SHARE: Mapping[str, Any] = {"kind": "ratio", "at_least": 0.0, "at_most": 1.0}


class Workload(Simulated, Extension):
    """The operations of a traffic class, and the checks of their results. Numbers among the class attributes are
    parameters.

    A method `check_NAME(history)` yields a `Violation` or a sentence for each violation among the operations, which are
    in call order. A method `invariant_NAME(processes)` gets the running processes by name whenever one has run, and
    fails by `assert` or by returning False. Each defines the claim `NAME` and the metric `NAME_violations`.
    """

    sessions: int = 0
    """The number of clients among which open-loop arrivals are spread; 0 means one for each instance."""
    sticky: bool = False
    """Whether each session always calls the same instance, without the balancer."""
    settle_s: float = 5.0
    """The time between the end of the traffic and the final reads."""
    _taken, _required = WORKLOADS, "mix"
    _bounds: ClassVar[Mapping[str, Mapping[str, Any]]] = {"sessions": {"at_least": 0}, "settle": {"at_least": 0.0}}
    _builtin_name: ClassVar[str]
    _values: Iterator[int]
    _access: Callable[[str], DirectAccess]
    _store_lookups: dict[tuple[str, str | None, str | None], Lookups]
    """The arguments of `stored` since the current check began."""
    _starts_with_key: ClassVar[bool] = False
    """Whether the first argument of each operation is its key, whatever the endpoint calls it."""

    @abstractmethod
    def mix(self) -> Mapping[str, float]:
        """Return the weight of each endpoint that is called. One that is only for final reads has the weight 0."""

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        """Return the arguments of the next operation. Draw from `self.random`."""
        return ()

    def unique(self) -> int:
        """Return a positive integer that no other operation on this service has got."""
        return next(self._values)

    def on_response(self, operation: Operation) -> None:
        """Called when an operation has succeeded or failed."""

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        """Return the calls, such as `("read", key)`, that every instance gets after the settling time."""
        return ()

    def stored(
        self, store: str, table: str | None = None, *, instance: str | None = None, ttl: bool = False
    ) -> dict[Any, Any]:
        """Return a copy of a store's values by key, as its primaries or one `instance` have them now. It takes no
        simulated time. PostgreSQL and Cassandra need a table.

        With `ttl`, each key maps to the seconds until it expires instead, or to None if it never does.
        """
        lookups = self._store_lookups.setdefault((store, table, instance), Lookups())
        access = self._access(store)
        if ttl:
            lookups.ttls_s = access.ttls(instance)
        return StoredValues(lookups.ttls_s if ttl else access.contents(table, instance), lookups)

    def _repeated_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        """Return the final reads whose results are inconclusive."""
        return ()

    def _with_key(self, endpoint: str, args: tuple[Any, ...], key: Any) -> tuple[Any, ...]:
        """Return the arguments for the same operation on another key, or unchanged if a user has defined them."""
        is_known = self._starts_with_key and self.arguments.__module__.startswith(f"{__package__}.")
        return (key, *args[1:]) if is_known and args else args

    def _made_progress(self, operation: Operation) -> bool:
        """Return whether a successful operation shows that the system is live."""
        return True

    def _statistics(self, history: Sequence[Operation]) -> dict[str, float]:
        """Return the values of further measures, by their names."""
        return {}

    @classmethod
    def _methods(cls, prefix: str) -> list[str]:
        """Return the names that follow a prefix in the names of methods."""
        return [
            name.removeprefix(prefix) for name in dir(cls) if name.startswith(prefix) and callable(getattr(cls, name))
        ]

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        if (builtin := getattr(WORKLOADS.get(name), "definition", cls)) is not cls and "_yields_name" in vars(builtin):
            builtin._builtin_name = f"builtin_{name}"
            builtin._register(builtin._builtin_name, builtin)
        kind = adapter(_WorkloadKind, name, definition)
        for base in reversed(cls.__mro__):
            for key, bounds in vars(base).get("_bounds", {}).items():
                kind.parameters[key] = replace(kind.parameters[key], **bounds)
        kind.parameters["script"] = Parameter("text", "operations that replace the arrivals", "")
        kind.parameters.setdefault(
            "live_within", Parameter("duration", "how soon operations must succeed after settling", 0.0, at_least=0.0)
        )
        kind.guarantees = (*cls._methods("check_"), *cls._methods("invariant_"))
        for guarantee in kind.guarantees:
            register_guarantee(guarantee)
        WORKLOADS[name] = kind


class _WorkloadKind(HookPlugin):
    noun, shown = "workload", ("sessions", "sticky")
