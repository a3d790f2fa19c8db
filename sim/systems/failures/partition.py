"""`partition`: messages between parts of the network are lost.

The groups need not cover the whole network: nodes in no group reach everyone (a partial partition), and `from` and `to`
cut one direction only (Alquraan et al., An Analysis of Network-Partitioning Failures in Cloud Systems, OSDI 2018,
section 2, which calls them complete, partial and simplex). Messages are dropped silently, including those in flight.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import ValidationInfo

from sim.model.forms import Form, MistakeError, inside, show
from sim.model.forms.base import validate_form
from sim.model.forms.fields import custom_parser_metadata, require
from sim.model.forms.schemas import any_of, one_key_schema
from sim.systems.failures.form import ON_THE_NETWORK, RandomFaultForm, ResolvedFault
from sim.systems.failures.impairment import (
    Impairment,
    directions_between_groups,
    isolating_directions,
    one_way_direction,
)
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex, Group, LeaderName
from sim.systems.failures.target_names import names_role, read_role, role_schemas
from sim.systems.failures.targets import GROUPS_SCHEMA, GroupField, read_groups


@dataclass(frozen=True, slots=True)
class Partition(Impairment):
    """A network partition: all affected messages are dropped."""

    condition = "cut"

    def harm(self) -> Mapping[str, Any]:
        return {"loss": 1.0}


class OneWayForm(Form):
    """A one-way partition: messages from `from` do not reach `to`."""

    shape = "a mapping such as {from: {zone: a}, to: {zone: b}}"

    from_: GroupField = require("whose messages are lost", "{zone: a}", alias="from")
    to: GroupField = require("who does not get them", "{zone: b}")


def _read_parts(value: Any, info: ValidationInfo) -> tuple[Group, ...] | OneWayForm | LeaderName:
    if names_role(value):
        return read_role(value)._replace(is_node=False)
    if isinstance(value, list):
        return read_groups(value)
    if isinstance(value, Mapping) and ("from" in value or "to" in value):
        return validate_form(OneWayForm, value, info.context)
    text = f"got {show(value)}; must be groups such as [{{zone: a}}, {{zone: b}}]"
    raise MistakeError(f"{text}, or for one direction; write e.g. {{from: {{zone: a}}, to: {{zone: b}}}}")


Parts = Annotated[
    tuple[Group, ...] | OneWayForm | LeaderName,
    *custom_parser_metadata(
        _read_parts, any_of(GROUPS_SCHEMA, OneWayForm.schema_part(), one_key_schema(role_schemas()))
    ),
]


class PartitionForm(RandomFaultForm):
    kind = "partition"
    example = "{at: 40s, partition: [{zone: a}, {zone: b}], for: 20s}"
    needs = ON_THE_NETWORK

    partition: Parts = require("no message passes between the groups", "[{zone: a}, {zone: b}]")

    @classmethod
    def drawn(cls, dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        """Return the settings of a random partition for `chaos`: two-way or, with probability 1/3, one-way."""
        groups = places.apart(dice)
        if groups is None:
            return None
        return {"partition": dict(zip(("from", "to"), groups, strict=True)) if dice.number() < 1 / 3 else groups}

    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        if isinstance(self.partition, OneWayForm):
            ends = self.partition
            text, ways = one_way_direction(ends.from_, ends.to, system, (self.kind,), apart=True)
        elif isinstance(self.partition, LeaderName):
            with inside(self.kind):
                text, ways = isolating_directions(self.partition, system)
        else:
            text, ways = directions_between_groups(self.partition, system, self.kind)
        fault = Partition(cause, cause, "traffic", text, self.when, ways)
        return [ResolvedFault((self.kind,), fault, fault.idle(system))]
