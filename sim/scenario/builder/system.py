"""`sim.System`: a scenario that is built by calls."""

import copy
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Self

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.user_code import is_user_code
from sim.scenario.builder.methods import SystemMethods
from sim.scenario.builder.sources import editable_document, graph_document, with_changes
from sim.scenario.calls.endpoints import MAIN
from sim.scenario.editing.editing import text_for_other_folder
from sim.scenario.loader import Scenario, ScenarioLike, load_document, scenario_of
from sim.scenario.sections.services import EVERY_CALLEE
from sim.scenario.yaml.python_messages import system_message
from sim.scenario.yaml.python_values import METHODS, document_text, plain_value

if TYPE_CHECKING:
    import networkx as nx

    from sim.scenario.builder.types import Store


class System(SystemMethods):
    """A scenario that is built in Python. Every function that takes a scenario takes a `System`.

    The arguments are the keys of scenario files; `for` and `from` are written `for_` and `from_`. Adding a name again
    replaces its entry, so a notebook's cell can run twice. The system is validated when it is used.
    """

    _document: dict[str, Any]
    _folder: Path | None = None
    """The folder that the names of data files are relative to; by default the working directory."""

    @classmethod
    def load(cls, scenario: ScenarioLike) -> Self:
        """Return an editable copy of a scenario, with its includes merged and without its comments."""
        system = cls()
        system._document, system._folder = editable_document(scenario_of(scenario))
        return system

    @classmethod
    def from_graph(cls, graph: "nx.Graph", name: str = "system") -> Self:
        """Return a system, still without traffic, for a networkx graph.

        A directed graph is a call graph. Its nodes are services, with the arguments of `service` as attributes. Its
        edges are calls, with the arguments of `call`; they follow the service's own work, in the order of the edges.
        An undirected graph is the network topology, as for `sim.network.from_graph`.
        """
        system = cls(name)
        system._document |= graph_document(graph)
        return system

    def store(self, name: str, kind: "Store") -> str:
        """Add a built-in database, cache or broker, such as `{"postgres": {"replicas": 2}}`, and return its name."""
        return self._put("stores", name, kind)

    def set(self, changes: Mapping[str, Any]) -> None:
        """Change values by their dotted keys, as in `{"services.db.instances": 5}`. None deletes a key."""
        self._document = with_changes(self._document, changes)

    def copy(self) -> Self:
        """Return an independent copy."""
        return copy.deepcopy(self)

    def to_dict(self) -> dict[str, Any]:
        """Return a copy of the scenario's keys and values."""
        last = [key for key in (*METHODS, "baseline", "expect") if key in self._document]
        first = [key for key in self._document if key not in last]
        return {key: copy.deepcopy(self._document[key]) for key in (*first, *last)}

    def to_yaml(self, path: str | Path | None = None) -> str:
        """Return the text of the scenario file. With `path`, also validate it and write it there."""
        if path is None:
            return document_text(self.to_dict())
        text = text_for_other_folder(self.to_scenario(), Path(path).parent)
        Path(path).write_text(text, "utf-8", newline="\n")
        return text

    def to_scenario(self) -> Scenario:
        """Validate the system, and return it as a scenario, which later changes do not affect. Raises: DsimError."""
        if "include" not in self._document and "variants" not in self._document:
            if not (self._document.get("services") or self._document.get("stores")):
                raise ScenarioErrors(['the system has no service; add e.g. service("api", cpu="2ms")'])
            has_process = any("process" in service for service in self._document.get("services", {}).values())
            if not (self._document.get("traffic") or has_process):
                target = next(iter(self._document.get("services") or self._document["stores"]))
                example = f'traffic("users", to="{target}", arrivals=poisson("100/s"))'
                raise ScenarioErrors([f"the system has no traffic; add e.g. {example}"])
        return load_document(self.to_dict(), self._folder, system_message)

    def __repr__(self) -> str:
        counts = (f"{key}: {len(self._document[key])}" for key in METHODS if self._document.get(key))
        return f"<System {self._document.get('scenario')} ({', '.join(counts) or 'empty'})>"

    def _repr_mimebundle_(self, include: Any = None, exclude: Any = None) -> Any:
        try:
            data, metadata = self.to_scenario()._repr_mimebundle_(include, exclude)
            return data | {"text/plain": repr(self)}, metadata
        except DsimError as error:
            return {"text/plain": f"{self!r}\nCannot run yet: {error}"}

    def _begin(self, keys: dict[str, Any]) -> None:
        if not isinstance(name := keys.pop("name", None), str) or name.endswith((".yaml", ".yml")):
            raise DsimError("System: the first argument must be a name; to start from a scenario, call System.load(…)")
        self._document = plain_value({"scenario": name} | keys)

    def _add(self, section: str, keys: dict[str, Any]) -> str:
        name = keys.pop("name", None)
        if section == "variants":
            keys = _merged(f'variant("{name}")', keys.pop("changes", None) or {}, keys)
        if "fault" in keys:
            fault = plain_value(keys.pop("fault"), section, name)
            if not isinstance(fault, dict):
                raise DsimError(
                    f'failure("{name}"): got {fault}; must be an object with a target, as in MyFault("db-1")'
                )
            keys = _merged(f'failure("{name}")', fault, keys)
        return self._put(section, name, _with_handlers(name, keys) if section == "services" else keys)

    def _put(self, section: str, name: Any, entry: Any) -> str:
        if not isinstance(name, str):
            raise DsimError(f"{METHODS[section]}: got the name {name!r}; must be a string")
        self._document.setdefault(section, {})[str(name)] = plain_value(entry, section, name)
        return name

    def _expect(self, keys: dict[str, Any]) -> None:
        claim = plain_value(keys["that"] if list(keys) == ["that"] else keys, "expect")
        if claim not in self._document.setdefault("expect", []):
            self._document["expect"].append(claim)


@contextmanager
def scenario_file(given: ScenarioLike) -> Iterator[Path]:
    """Write a scenario to a temporary file, for a function that reads only files."""
    scenario = scenario_of(given)
    with TemporaryDirectory() as folder:
        System.load(scenario).to_yaml(path := Path(folder, f"{scenario.name}.yaml"))
        yield path


def _merged(call: str, positional: object, keys: dict[str, Any]) -> dict[str, Any]:
    if not isinstance(positional, Mapping):
        raise DsimError(f"{call}: got {positional!r} after the name; must be a dict")
    if twice := sorted(positional.keys() & keys.keys()):
        raise DsimError(f"{call}: got {twice[0]} twice; remove one")
    return {**positional, **keys}


def _with_handlers(name: str, keys: dict[str, Any]) -> dict[str, Any]:
    """Return a service's keys with each handler function as an endpoint that may call the service's `calls`."""
    if "handler" in keys:
        if other := next((key for key in ("endpoints", "steps", "process", "cpu", "io") if key in keys), None):
            raise DsimError(
                f'service("{name}"): got both handler and {other}; a handler does all the work of a request'
            )
        keys["endpoints"] = {MAIN: keys.pop("handler")}
    calls = plain_value(keys.get("calls", {}), "services", name, "calls")
    calls = [calls] if isinstance(calls, str) else calls
    endpoints = keys.get("endpoints")
    if isinstance(endpoints, Mapping) and any(map(is_user_code, endpoints.values())) and isinstance(calls, list | dict):
        callees = [callee for callee in calls if callee != EVERY_CALLEE]
        keys["endpoints"] = {
            endpoint: {"behaviour": work, "calls": callees} if callees and is_user_code(work) else work
            for endpoint, work in endpoints.items()
        }
        if isinstance(calls, list):
            del keys["calls"]
    elif "process" in keys and isinstance(calls, list) and all(isinstance(callee, str) for callee in calls):
        keys["calls"] = {callee: {} for callee in calls}
    return keys
