"""The scenario keys of a network link."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Annotated, Any, ClassVar, Literal

from sim.core.errors import InputProblem
from sim.model import Link
from sim.model.forms import DistributionField, Form, MistakeError
from sim.model.forms.fields import (
    PROBABILITY,
    BitRate,
    Identifier,
    Size,
    choice_field,
    custom_parser_metadata,
    declare_optional,
    require,
)
from sim.model.forms.names import EndsForm, Names, Vertex, Vertices, link_ends_rules
from sim.model.forms.parameters import read_value, value_schema
from sim.model.forms.schemas import Rules

Sharing = Annotated[Literal["first_come", "fair"], *choice_field("first_come", "fair")]


def _read_loss(value: Any) -> float:
    share: float = read_value(PROBABILITY, value)
    if share == 1.0:
        raise MistakeError("got 100%; must be below 100%; remove the link, or write a fault that takes it down")
    return share


_BELOW_ALL = {**value_schema(PROBABILITY), "not": {"pattern": r"^\s*\+?0*100(\.0*)?\s*%"}}
Loss = Annotated[float, *custom_parser_metadata(_read_loss, _BELOW_ALL)]


class LinkKeys(Form):
    """The keys of a link, all optional."""

    shape = "a mapping such as {bandwidth: 10Gbps}"

    latency: DistributionField | None = declare_optional("a distribution: the one-way latency of a message", "1ms")
    jitter: DistributionField | None = declare_optional("a distribution: added to the latency", "exponential(0.1ms)")
    loss: Loss | None = declare_optional("the share of packets that are lost; below 100%", "0.01%", left_out="`0%`")
    bandwidth: BitRate | None = declare_optional("the bandwidth in each direction", "10Gbps", left_out="unlimited")
    sharing: Sharing | None = declare_optional("how messages share the bandwidth", "first_come", left_out="`fair`")
    buffer: Size | None = declare_optional(
        "the size of the queue in each direction", "250kB", left_out="20 ms of the bandwidth, from 64 kB to 1.5 MB"
    )


class LinkForm(LinkKeys):
    shape = "a mapping such as {latency: 1ms}"
    latency: DistributionField = require(
        "a distribution: the one-way latency of a message", "{lognormal: {mean: 1ms, cv: 0.3}}"
    )

    def problems(self) -> Iterator[InputProblem]:
        if self.sharing is not None and self.bandwidth is None:
            text = "without a bandwidth there is nothing to share; give it a bandwidth, or remove this"
            yield InputProblem(("sharing",), text, is_idle=True)
        if self.buffer is not None and (text := _buffer_problem(self.bandwidth, self.sharing)):
            yield InputProblem(("buffer",), text, is_idle=True)


def _buffer_problem(bandwidth_bps: float | None, sharing: str | None) -> str:
    """Return why a link's buffer has no effect, or an empty string if it has one."""
    if bandwidth_bps is None:
        return "without a bandwidth nothing queues; give it a bandwidth, or remove the buffer"
    return (
        "the queue of a first_come link has no limit; remove sharing or the buffer" if sharing == "first_come" else ""
    )


class SameNodeForm(Form):
    """The latency within a node, where messages cross no link."""

    shape = "a mapping such as {latency: 20us}"

    latency: DistributionField = require("a distribution: the one-way latency of a message", "20us")


class BetweenForm(EndsForm, LinkForm):
    shape = "a mapping such as {zones: [a, b], latency: 5ms}"

    also: ClassVar = {"regions": "zones"}

    zones: Names | None = declare_optional("the two zones or regions; applies in both directions", "[a, b]")
    from_: Identifier | None = declare_optional("one way: the sender", "a", alias="from")
    to: Identifier | None = declare_optional("one way: the receiver", "b")

    both = ends_are = "zones"
    rules: ClassVar[Rules] = link_ends_rules("zones")


class EdgeForm(EndsForm, LinkKeys):
    """A link of a topology graph."""

    shape = "a mapping such as {between: [a, b], latency: 5ms}"

    between: Vertices | None = declare_optional("the two vertices; applies in both directions", "[a, b]")
    from_: Vertex | None = declare_optional("one way: the sender", "a", alias="from")
    to: Vertex | None = declare_optional("one way: the receiver", "b")

    ends_are = "vertices"
    rules = link_ends_rules("between")


def merge_link_layers(*layers: LinkKeys) -> Link:
    """Merge layers of link keys, from least to most specific, into a link. Raises: MistakeError or MistakesError."""

    def narrowest(key: str) -> Any:
        return next((value for layer in reversed(layers) if (value := getattr(layer, key)) is not None), None)

    latency, bandwidth, sharing = narrowest("latency"), narrowest("bandwidth"), narrowest("sharing")
    if latency is None:
        raise MistakeError("has no latency; set one here, or set a default for all links")
    if sharing is not None and bandwidth is None:
        raise MistakeError("has a sharing mode, but no bandwidth; remove it, or give it a bandwidth")
    if len(layers) > 1 and layers[-1].buffer is not None and (text := _buffer_problem(bandwidth, sharing)):
        raise MistakeError(f"has a buffer, but {text}")
    loss = narrowest("loss") or 0.0
    return Link(latency, narrowest("jitter"), loss, bandwidth, sharing or "fair", buffer_bytes=narrowest("buffer"))
