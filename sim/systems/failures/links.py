"""Base classes of the link faults `link_down` and `link_slow`."""

from abc import abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import product
from typing import Annotated, Any, ClassVar

from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.words import listed
from sim.engine.tables.network import LinkChange
from sim.model import Fault, TargetKind, Undo, clients_site
from sim.model.forms import Form, MistakeError, inside
from sim.model.forms.base import unknown, validate_form
from sim.model.forms.fields import custom_parser_metadata, declare_optional, require
from sim.model.forms.names import EndsForm, Vertex, Vertices, link_ends_rules
from sim.model.forms.schemas import any_of, one_or_list_schema
from sim.systems.failures.form import ON_THE_NETWORK, TargetsForm
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import make_list_reader

MAX_LINKS_SHOWN = 6


@dataclass(frozen=True, slots=True)
class LinkFault(Fault):
    """A fault of network links. Each of `pairs` is one direction: (sender's site, receiver's site)."""

    touches_network: ClassVar[bool] = True

    pairs: tuple[tuple[str, str], ...]

    @abstractmethod
    def change(self) -> Mapping[str, Any]:
        """Return the keyword arguments for `Cluster.change_link`."""

    def start(self, cluster: Any) -> Undo:
        effects: dict[str, Any] = {
            "down": False,
            "latency_factor": 1.0,
            "bandwidth_factor": 1.0,
            "loss": 0.0,
            **self.change(),
        }
        undo: Undo = cluster._change_links([LinkChange(pair, **effects) for pair in self.pairs])
        return undo


class LinkNameForm(EndsForm):
    shape = "a mapping such as {between: [a, b]}"
    ends_are = "sites"
    rules = link_ends_rules("between")

    between: Vertices | None = declare_optional("both ways", "[a, b]")
    from_: Vertex | None = declare_optional("one way: the sender", "a", alias="from")
    to: Vertex | None = declare_optional("one way: the receiver", "b")

    def __str__(self) -> str:
        return f"{self.from_} → {self.to}" if self.between is None else " ↔ ".join(self.between)


class _SwitchForm(Form):
    """All links of a switch."""

    shape = "a mapping such as {switch: spine-1}"

    switch: Vertex = require("a vertex of the topology: all its links, both ways", "spine-1")

    def __str__(self) -> str:
        return f"{self.switch} ↔ all neighbours"


def _read_link(value: Any) -> LinkNameForm | _SwitchForm:
    is_switch = isinstance(value, Mapping) and "switch" in value
    return validate_form(_SwitchForm, value) if is_switch else validate_form(LinkNameForm, value)


_read_links = make_list_reader(_read_link, "link")
_LINK_SCHEMA = any_of(LinkNameForm.schema_part(), _SwitchForm.schema_part())
LinksField = Annotated[
    tuple[LinkNameForm | _SwitchForm, ...], *custom_parser_metadata(_read_links, one_or_list_schema(_LINK_SCHEMA))
]


def _links_of_switch(target: _SwitchForm, system: FaultTargetIndex) -> tuple[tuple[str, str], ...]:
    links = system.network.links
    with inside("switch"):
        if not system.network.routed:
            raise MistakeError("got a switch, but the network has no topology; write e.g. {between: [a, b]}")
        if not (pairs := tuple(pair for pair in links if target.switch in pair)):
            raise MistakeError(unknown("vertex", target.switch, {site for pair in links for site in pair}))
    return pairs


def _sites_at(end: str, system: FaultTargetIndex) -> list[str]:
    """Return the sites that the end of a link names: a site, the racks of a zone, or all sites of a region."""
    in_region = [] if system.network.routed else [node.site for node in system.nodes.values() if node.region == end]
    return list(dict.fromkeys([*system.sites_of(end), *in_region, *system.sites_of(clients_site(end))]))


def _links_between(ends: tuple[str, str], system: FaultTargetIndex) -> list[tuple[str, str]]:
    """Return the links from one end to the other; there are several if a zone has racks, or a region zones."""
    return [pair for pair in product(*(_sites_at(end, system) for end in ends)) if pair in system.network.links]


class LinksForm(TargetsForm):
    """Form of a fault that targets network links."""

    needs = ON_THE_NETWORK
    whom = LinksField

    def fault(self, target: LinkNameForm | _SwitchForm, system: FaultTargetIndex, cause: str) -> LinkFault:
        if isinstance(target, _SwitchForm):
            return self.made("link", str(target), system, cause, pairs=_links_of_switch(target, system))
        links = system.network.links
        sites = {site for pair in links for site in pair}
        for site in dict.fromkeys(site for pair in target.pairs() for site in pair):
            if not sites.intersection(_sites_at(site, system)):
                with inside(*target.location_of(site)):
                    raise MistakeError(unknown("site of a link", site, sites, "links come from network:"))
        for pair in target.pairs():
            if not _links_between(pair, system):
                ends = sorted(f"{sender} → {receiver}" for sender, receiver in links if pair[0] in (sender, receiver))
                there = listed(ends[:MAX_LINKS_SHOWN]) + (" …" if len(ends) > MAX_LINKS_SHOWN else "")
                raise MistakeError(f"got {pair[0]} → {pair[1]}, between which there is no link; there are {there}")
        pairs = tuple(link for pair in target.pairs() for link in _links_between(pair, system))
        return self.made("link", str(target), system, cause, pairs=tuple(dict.fromkeys(pairs)))

    def idle(self, fault: Fault, system: FaultTargetIndex) -> str:
        """Return a message if no traffic uses the link. In a routed network, any link may be used."""
        assert isinstance(fault, LinkFault)
        if system.network.routed or any(system.exchange(*map(system.at_site, pair)) for pair in fault.pairs):
            return ""
        return f"no message goes over the link {fault.target}; name another link, or remove it"

    @abstractmethod
    def made(
        self, target_kind: TargetKind, target: str, system: FaultTargetIndex, cause: str, **more: Any
    ) -> LinkFault: ...


MODEL_FIELDS[LinkFault] = stored_names("pairs")
