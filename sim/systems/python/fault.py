"""`sim.Fault`: a kind of fault in plain Python."""

from abc import abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Any

from sim import model
from sim.core.errors import DsimError, PluginError
from sim.core.user_code import Extension, latest, name_of
from sim.core.user_files import user_error
from sim.model.forms.fields import declare_optional, make_form_subclass, parameter_field, require
from sim.systems.failures import FAULT_FORMS, MachinesForm
from sim.systems.python.base import Simulated, create, parameters_of

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class Fault(Simulated, Extension):
    """A fault of nodes or instances in plain Python. Each episode at each target gets a new object.

    `Overheat("app-1", factor=0.5)` stands for `{overheat: app-1, factor: 0.5}` in an entry of `failures`.
    """

    target: str
    """The name of the node or instance."""
    _taken, _required = FAULT_FORMS, "start"

    def __init__(self, target: str | Sequence[str] = (), **parameters: Any) -> None:
        super().__init__(**parameters)
        self._targets = target if isinstance(target, str) else list(target)

    @abstractmethod
    def start(self, cluster: "Cluster") -> Callable[[], object] | None:
        """Begin the fault. A returned function, such as that of `cluster.slow_instance`, is called at its end."""

    def end(self, cluster: "Cluster") -> None:
        """Called when the fault ends."""

    def _scenario_value(self) -> Any:
        name = name_of(type(self) if type(self).__init__ is Fault.__init__ else self)
        return {name: getattr(self, "_targets", None) or getattr(self, "target", [])} | self._written_arguments()

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        rules = parameters_of(definition)
        if taken := sorted(rules.keys() & MachinesForm.model_fields.keys()):
            raise PluginError(f"fault {name}: every fault has the key {taken[0]}; give that parameter another name")

        def made(form: MachinesForm, kind: model.TargetKind, target: str, system: Any, cause: str) -> model.Fault:
            params = {key: getattr(form, key) for key in rules if key in form.model_fields_set}
            return PythonFault(cause, cause, kind, target, form.when, name, tuple(params.items()))

        keys: dict[str, Any] = {name: (MachinesForm.whom, require(cls.__doc__ or "defined in Python", "app-1"))}
        for key, rule in rules.items():
            keys[key] = Annotated[Any, *parameter_field(rule)], declare_optional(key, rule.default)
        members = {"kind": name, "example": f"{{at: 40s, {name}: app-1}}", "made": made, "__module__": __name__}
        make_form_subclass(keys, f"{cls.__name__}Form", MachinesForm, members)


@dataclass(frozen=True, slots=True)
class PythonFault(model.Fault):
    definition: str
    params: tuple[tuple[str, Any], ...]

    @property
    def condition(self) -> str:
        return f"affected by {self.definition}"

    def start(self, cluster: Cluster) -> model.Undo:
        with self._reporting(cluster):
            stream = f"{self.stream}:{cluster.env.now}"
            own = create(latest(self.definition), dict(self.params), cluster.env, stream, target=self.target)
            undo = own.start(cluster)
            if undo is not None and not callable(undo):
                raise DsimError(f"start returned {undo!r}; must return None, or a function that ends the fault")

        def end() -> None:
            with self._reporting(cluster):
                if undo is not None:
                    undo()
                own.end(cluster)

        return end

    @contextmanager
    def _reporting(self, cluster: Cluster) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            raise user_error(f"fault {self.definition}", error, cluster.env.now) from error
