"""The scenario keys of a network link."""

import math
from collections.abc import Iterator
from typing import Annotated, Any, ClassVar, Literal

from sim.core.errors import InputProblem
from sim.model import Link
from sim.model.forms import DistributionField, Form, MistakeError
from sim.model.forms.fields import (
    BIT_RATE,
    PROBABILITY,
    Identifier,
    Size,
    choice_field,
    custom_parser_metadata,
    declare_optional,
    require,
)
from sim.model.forms.names import EndsForm, Names, Vertex, Vertices, link_ends_rules
from sim.model.forms.parameters import read_value, value_schema
from sim.model.forms.schemas import Rules, any_of, choices_schema
from sim.model.forms.spellings import means_disabled

Sharing = Annotated[Literal["first_come", "fair"], *choice_field("first_come", "fair")]


def _read_loss(value: Any) -> float:
    share: float = read_value(PROBABILITY, value)
    if share == 1.0:
        raise MistakeError("got 100%; must be below 100%; remove the link, or write a fault that takes it down")
    return share


_BELOW_ALL = {**value_schema(PROBABILITY), "not": {"pattern": r"^\s*\+?0*100(\.0*)?\s*%"}}
Loss = Annotated[float, *custom_parser_metadata(_read_loss, _BELOW_ALL)]


UNLIMITED = "unlimited"


def is_unlimited(bandwidth: object) -> bool:
    """Return whether the `bandwidth` that a link is given removes the limit that it would inherit."""
    return bandwidth == UNLIMITED or means_disabled(bandwidth, or_endless=True)


def _read_bandwidth(value: object) -> float:
    return math.inf if is_unlimited(value) else float(read_value(BIT_RATE, value))


_RATE_OR_UNLIMITED = any_of(value_schema(BIT_RATE), choices_schema(UNLIMITED, "none"))
Bandwidth = Annotated[float, *custom_parser_metadata(_read_bandwidth, _RATE_OR_UNLIMITED)]
"""Bits per second; infinite for `unlimited`."""


class LinkKeys(Form):
    """The keys of a link, all optional."""

    shape = "a mapping such as {bandwidth: 10Gbps}"

    latency: DistributionField | None = declare_optional("a distribution: the one-way latency of a message", "1ms")
    jitter: DistributionField | None = declare_optional("a distribution: added to the latency", "exponential(0.1ms)")
    loss: Loss | None = declare_optional("the share of packets that are lost; below 100%", "0.01%", left_out="`0%`")
    bandwidth: Bandwidth | None = declare_optional(
        "the bandwidth in each direction, or `unlimited`", "10Gbps", left_out="unlimited"
    )
    sharing: Sharing | None = declare_optional("how messages share the bandwidth", "first_come", left_out="`fair`")
    buffer: Size | None = declare_optional(
        "the size of the queue in each direction", "250kB", left_out="20 ms of the bandwidth, from 64 kB to 1.5 MB"
    )

    @property
    def bandwidth_bps(self) -> float | None:
        """The limit that these keys set, if any."""
        return None if self.bandwidth == math.inf else self.bandwidth

    @property
    def has_own_queue(self) -> bool:
        """Whether these keys describe a queue, which the link then cannot share with the links that it overrides."""
        return self.bandwidth is not None or self.sharing is not None or self.buffer is not None

    def idle_queue_keys(self, bandwidth_bps: float | None, sharing: str | None) -> dict[str, str]:
        """Return the reason for each given key that has no effect on a link with this bandwidth and sharing."""
        reasons = {}
        if self.sharing is not None and bandwidth_bps is None:
            reasons["sharing"] = "without a bandwidth there is nothing to share; give it a bandwidth, or remove this"
        if self.buffer is not None and (text := _buffer_problem(bandwidth_bps, sharing)):
            reasons["buffer"] = text
        return reasons


class LinkForm(LinkKeys):
    shape = "a mapping such as {latency: 1ms}"
    latency: DistributionField = require(
        "a distribution: the one-way latency of a message", "{lognormal: {mean: 1ms, cv: 0.3}}"
    )

    def problems(self) -> Iterator[InputProblem]:
        for key, text in self.idle_queue_keys(self.bandwidth_bps, self.sharing).items():
            yield InputProblem((key,), text, is_idle=True)


class InheritingLinkForm(LinkKeys):
    """A link between zones or within one, which inherits the keys that it omits."""

    shape = "a mapping such as {latency: 1ms}"

    latency: DistributionField | None = declare_optional(
        "a distribution: the one-way latency of a message", "1ms", left_out="inherited, or no time"
    )
    jitter: DistributionField | None = declare_optional(
        "a distribution: added to the latency", "exponential(0.1ms)", left_out="inherited, or none"
    )
    loss: Loss | None = declare_optional(
        "the share of packets that are lost; below 100%", "0.01%", left_out="inherited, or `0%`"
    )
    bandwidth: Bandwidth | None = declare_optional(
        "the bandwidth in each direction, or `unlimited`", "10Gbps", left_out="inherited, or unlimited"
    )

    def problems(self) -> Iterator[InputProblem]:
        if LinkKeys.model_fields.keys().isdisjoint(self.given):
            yield InputProblem((), "gives no latency, loss or bandwidth; write e.g. latency: 1ms, or remove it")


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


class BetweenForm(EndsForm, InheritingLinkForm):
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
    buffer = narrowest("buffer")
    if bandwidth == math.inf:  # the queue of the wider layers goes with their bandwidth
        bandwidth, sharing, buffer = None, layers[-1].sharing, None
    if latency is None:
        raise MistakeError("has no latency; set one here, or set a default for all links")
    if sharing is not None and bandwidth is None:
        raise MistakeError("has a sharing mode, but no bandwidth; remove it, or give it a bandwidth")
    if len(layers) > 1 and layers[-1].buffer is not None and (text := _buffer_problem(bandwidth, sharing)):
        raise MistakeError(f"has a buffer, but {text}")
    loss = narrowest("loss") or 0.0
    return Link(latency, narrowest("jitter"), loss, bandwidth, sharing or "fair", buffer_bytes=buffer)
