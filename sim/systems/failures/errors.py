"""`errors`: instances answer requests with an error at once, without running a handler.

This is a server that fails fast, as after a bad configuration or the loss of a dependency. It holds no requests, so a
balancer that prefers idle servers sends it more than its share. It still accepts connections and talks to its registry,
so only health checks and probes that call an endpoint notice it.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Any

from sim.core.errors import InputProblem
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.units import plain_number
from sim.model import Fault, TargetKind, Undo, all_of
from sim.model.forms import inside
from sim.model.forms.fields import Probability, custom_parser_metadata, declare_optional, require
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import any_of, one_key_schema, one_or_list_schema
from sim.systems.failures.slow import MachinesOrServicesForm
from sim.systems.failures.system import AREAS, FaultTargetIndex, GroupName, LeaderName, TargetName
from sim.systems.failures.target_names import target_schema
from sim.systems.failures.targets import make_list_reader, read_machine_or_area

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

Target = TargetName | LeaderName | GroupName
_ONE_TARGET = any_of(
    target_schema("node", "nodes", "instance"), one_key_schema(dict.fromkeys(AREAS, IDENTIFIER_SCHEMA))
)
Targets = Annotated[
    tuple[Target, ...],
    *custom_parser_metadata(make_list_reader(read_machine_or_area, "target"), one_or_list_schema(_ONE_TARGET)),
]


@dataclass(frozen=True, slots=True)
class Errors(Fault):
    """The target's instances fail `share` of their requests. `hosts` are the nodes of a zone, a rack or a region."""

    share: float
    hosts: tuple[str, ...] = ()

    @property
    def nodes(self) -> tuple[str, ...]:
        return (self.target,) if self.target_kind == "node" else self.hosts

    @property
    def condition(self) -> str:
        return "returning errors" if self.share == 1.0 else f"failing {plain_number(100 * self.share)} % of requests"

    def start(self, cluster: Cluster) -> Undo:
        return all_of(
            cluster._fail_requests(service.name, instance.name, self.share)
            for service in cluster.env.tables.model.services
            for instance in service.all_instances
            if service.name in self._services or instance.name in self.instances or instance.node in self.nodes
        )


class ErrorsForm(MachinesOrServicesForm):
    kind = "errors"
    example = "{at: 40s, errors: api-1, share: 100%, for: 20s}"

    errors: Targets = require("its requests fail at once", "api-1")
    share: Probability = declare_optional("the share of its requests that fail", "30%", "100%")

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.share == 0.0:
            yield InputProblem(("share",), "no request fails at 0%; write e.g. share: 30%", is_idle=True)

    def _parts(self, target: Target, system: FaultTargetIndex) -> list[Any]:
        return [target] if isinstance(target, GroupName) else super()._parts(target, system)

    def fault(self, target: Target, system: FaultTargetIndex, cause: str) -> Fault:
        if not isinstance(target, GroupName):
            return super().fault(target, system, cause)
        kind: TargetKind = target.kind  # type: ignore[assignment]  # areas are both
        with inside(kind):
            return Errors(cause, cause, kind, target.name, self.when, self.share, system.nodes_in(kind, target.name))

    def made(self, target_kind: TargetKind, target: str, system: FaultTargetIndex, cause: str) -> Fault:
        return Errors(cause, cause, target_kind, target, self.when, self.share)

    def unfelt(self, fault: Fault, system: FaultTargetIndex) -> str:
        names = [*fault._services, *(system.service_of[name] for name in fault.instances)]
        if names and not any(system.services[name].endpoints for name in names):
            return f"{fault.target} serves no requests; to disturb it, write crash, pause or partition"
        if names and all((broker := system.services[name].broker) and broker.has_library for name in names):
            return f"the protocol of {fault.target} has no such errors; to disturb it, write crash, pause or partition"
        return ""


MODEL_FIELDS[Errors] = stored_names("hosts")
