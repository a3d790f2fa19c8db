"""`dns_outage`: clients cannot look up the address of a service.

As in the Dyn outage of 21 October 2016: existing connections keep working, but DNS queries for new connections get no
response. The resolver retries after 5 s and gives up after 10 s (resolv.conf(5): timeout 5, attempts 2); the request
that needed the connection then fails as `unavailable`. Only the `tcp` transport opens connections; addresses are not
cached.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Any

from sim.core.words import listed
from sim.model import Fault, Undo
from sim.model.forms import MistakeError
from sim.model.forms.base import unknown
from sim.model.forms.fields import custom_parser_metadata, read_identifier, require
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import one_or_list_schema
from sim.systems.failures.form import ON_THE_NETWORK, TargetsForm
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import make_list_reader

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True, slots=True)
class DnsOutage(Fault):
    """DNS lookups of a service's address get no response."""

    condition = "not found by its name"

    def start(self, cluster: Cluster) -> Undo:
        return cluster.hide_address(self.target)


Services = Annotated[
    tuple[str, ...],
    *custom_parser_metadata(make_list_reader(read_identifier, "service"), one_or_list_schema(IDENTIFIER_SCHEMA)),
]


class DnsOutageForm(TargetsForm):
    kind = "dns_outage"
    example = "{at: 40s, dns_outage: db, for: 20s}"
    needs = ON_THE_NETWORK

    dns_outage: Services = require("with `tcp`, DNS lookups for new connections fail", "db")

    @classmethod
    def drawn(cls, dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        names = sorted(places.system.dialled)
        return {"dns_outage": dice.choice(names)} if names else None

    def _parts(self, target: str, system: FaultTargetIndex) -> list[str]:
        return system.shards_or_self(target)

    def fault(self, target: str, system: FaultTargetIndex, cause: str) -> DnsOutage:
        if target not in system.services:
            raise MistakeError(unknown("service", target, system.services))
        return DnsOutage(cause, cause, "service", target, self.when)

    def idle(self, fault: Fault, system: FaultTargetIndex) -> str:
        if fault.target in system.dialled:
            return ""
        if system.dialled:
            names = listed(sorted(system.dialled), "or")
            return f"no client looks up the address of {fault.target}; name one of {names}; or remove it"
        return (
            f"no client looks up {fault.target}, because only transport: tcp does that; use it in network, or remove it"
        )
