"""Field types for the names of locations: zones, node groups, graph vertices and the ends of a link."""

from collections.abc import Iterator
from typing import Annotated, Any, ClassVar

from sim.core.distributions import Parameter
from sim.core.errors import InputProblem, Location
from sim.core.words import listed
from sim.model.forms.base import Form, MistakeError, inside
from sim.model.forms.fields import LABEL_SCHEMA, custom_parser_metadata, parameter_field, read_identifier, read_label
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, READERS, ValueReader
from sim.model.forms.schemas import Rules, exactly_one_key_set_rule, one_or_list_schema


def _read_names(value: Any, read: Any) -> tuple[str, ...]:
    """Read one name, or a list of distinct names."""
    items = value if isinstance(value, list) else [value]
    if not items:
        raise MistakeError("got an empty list; must have at least one name")
    names: list[str] = []
    for i, item in enumerate(items):
        with inside(*([i] if isinstance(value, list) else [])):
            name = read(item)
            if name in names:
                raise MistakeError(f"got {name} twice; must be different names; remove one")
            names.append(name)
    return tuple(names)


def read_vertex(value: Any) -> str:
    """Read a vertex's name, which may be written as a number."""
    number = isinstance(value, int) and not isinstance(value, bool)
    return read_label(str(value) if number else value)


VERTEX_SCHEMA = {"anyOf": [LABEL_SCHEMA, {"type": "integer"}]}
READERS["names"] = ValueReader(
    "[a, b]",
    lambda rule, value, folder: _read_names(value, read_identifier),
    lambda rule: one_or_list_schema(IDENTIFIER_SCHEMA),
)
Names = Annotated[tuple[str, ...], *parameter_field(Parameter("names"))]
Vertex = Annotated[str, *custom_parser_metadata(read_vertex, VERTEX_SCHEMA)]
Vertices = Annotated[
    tuple[str, ...],
    *custom_parser_metadata(lambda value: _read_names(value, read_vertex), one_or_list_schema(VERTEX_SCHEMA)),
]


def link_ends_rules(both: str) -> Rules:
    """Return the JSON schema constraints for naming a network link's two ends: a pair under the key `both`, or `from`
    and `to`."""
    two = {"properties": {both: {"type": "array", "minItems": 2, "maxItems": 2}}}
    return exactly_one_key_set_rule(((both,), ()), (("from", "to"), ())), two


class EndsForm(Form):
    """Base form that names a link: in both directions with a pair under the key `both`, or in one with `from` and
    `to`."""

    both: ClassVar[str] = "between"
    ends_are: ClassVar[str]
    """Plural noun for the link's ends in error messages."""

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        pair, given = getattr(self, self.both), [key for key in self.given if key in (self.both, "from", "to")]
        if set(given) not in ({self.both}, {"from", "to"}):
            ways = f"{self.both}: [a, b] for both directions, or from: a and to: b for one direction"
            yield InputProblem((), f"got {listed(given) or f'no {self.ends_are}'}; must have {ways}")
        if pair is not None and len(pair) != 2:
            text = f"got {listed(pair)}; must be two {self.ends_are}; write e.g. {self.both}: [a, b]"
            yield InputProblem((self.both,), text)

    def pairs(self: Any) -> tuple[tuple[str, str], ...]:
        """Return (sender, receiver) for each direction."""
        pair = getattr(self, self.both)
        return ((self.from_, self.to),) if pair is None else (pair, pair[::-1])

    def location_of(self: Any, end: str) -> Location:
        """Return the key path in this link's mapping at which the link end `end` is named, for error messages."""
        pair = getattr(self, self.both)
        return ("from" if end == self.from_ else "to",) if pair is None else (self.both, pair.index(end))
