"""The arguments of `select`."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from numbers import Integral
from typing import TypedDict

from sim.core.errors import DsimError
from sim.experiment.selection.periods import Condition, read_condition
from sim.model.forms import unknown

Names = str | Sequence[str]
Time = str | float
COMPONENT_KEYWORDS = ("call", "service", "instance", "queue", "resource")
SUBJECT_KEYWORDS = ("flow", *COMPONENT_KEYWORDS)
TIME_KEYWORDS = ("time", "fault", "before", "after")


class Keywords(TypedDict, total=False):
    variant: Names
    replication: int | Sequence[int]
    source: Names
    flow: Names
    region: Names
    call: Names
    service: Names
    instance: Names
    queue: Names
    resource: Names
    time: tuple[Time | None, Time | None] | str | slice
    fault: str
    before: Time
    after: Time


@dataclass(frozen=True)
class Criteria:
    names: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The names as they were typed, by keyword."""
    conditions: tuple[Condition, ...] = ()
    """A period is selected if it meets all of these."""

    def with_keywords(self, keywords: Mapping[str, object]) -> Criteria:
        """Return these criteria with further ones. New subjects replace all earlier ones, and other names those of
        their keyword."""
        has_subjects = any(keywords.get(keyword) is not None for keyword in SUBJECT_KEYWORDS)
        names = {key: given for key, given in self.names.items() if not (has_subjects and key in SUBJECT_KEYWORDS)}
        conditions = list(self.conditions)
        for keyword, given in keywords.items():
            if keyword not in Keywords.__annotations__:
                raise DsimError(f"select: {unknown('argument', keyword, list(Keywords.__annotations__))}")
            if given is None:
                continue
            if keyword in TIME_KEYWORDS:
                conditions.append(read_condition(keyword, given))
            else:
                names[keyword] = read_names(keyword, given)
        return Criteria(names, tuple(conditions))


def read_names(argument: str, given: object) -> tuple[str, ...]:
    """Return one name or several as a tuple. Raises: DsimError."""
    items = list(given) if isinstance(given, Iterable) and not isinstance(given, str) else [given]
    if not items or not all(isinstance(item, str | Integral) for item in items):
        raise DsimError(f"{argument}: got {given!r:.60}; must be a name, or a list of names")
    return tuple(dict.fromkeys(map(str, items)))
