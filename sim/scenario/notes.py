"""What a scenario says without any effect in this system: no mistake, but nothing comes of it.

A pod takes 20 s to boot, whether or not one dies today. Such lines may stay in the file, and every answer says that
they change nothing. With `--strict` they are mistakes.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from sim.core.errors import ScenarioErrors
from sim.core.words import listed
from sim.scenario.tree import Path, path_text

MOST_TOLD = 3
"""Notes below an answer."""
NAMED_SECTIONS = ("nodes", "services", "traffic", "stores", "failures", "rollouts")


@dataclass(frozen=True, slots=True)
class Note:
    """Something that changes nothing in the variants that have it."""

    what: str
    """`start of web`"""
    reason: str
    """`nothing stops or crashes`; empty where `what` says it."""
    advice: str = ""
    """What to do."""
    place: str = ""
    """Where it stands: `shop.yaml:7: services.web.start: `; empty for what follows from several lines."""
    variants: tuple[str, ...] = ()
    """Where not all have it."""
    is_given_now: bool = False
    """Does it come from an option such as `--set`, not from the file?"""

    def __str__(self) -> str:
        return f"No effect: {self.what}{f', since {self.reason}' if self.reason else ''}{self._where}."

    @property
    def mistake(self) -> str:
        """The sentence for those who want no such lines."""
        if not self.place:
            return str(self)
        return f"{self.place}has no effect, since {self.reason}; {self.advice}{self._where}"

    @property
    def _where(self) -> str:
        return f" (in variant{'s' if len(self.variants) > 1 else ''} {listed(self.variants)})" if self.variants else ""


@dataclass(frozen=True, slots=True)
class Renamed(Note):
    """A key that has another name by now. It works as ever, so it is no mistake with `--strict` either."""

    def __str__(self) -> str:
        return f"{self.what} {self.reason}; {self.advice}."


@dataclass(frozen=True, slots=True)
class Caveat(Note):
    """A line that has an effect, but probably not the intended one. It is not an error with `--strict`."""

    def __str__(self) -> str:
        return f"Warning: {self.what}{self._where}. {self.advice}."


def described(path: Path, value: object) -> str:
    """What stands at a place, in words: `start of web`, `app-2 in crash of night`."""
    if isinstance(value, str) and path and isinstance(path[-1], int):
        return f"{value} in {described(path[:-1], None)}"
    if len(path) < 3 or path[0] not in NAMED_SECTIONS:
        return path_text(path)
    return f"{path_text(path[2:])} of {path[1]}"


def told(notes: Sequence[Note], file: str) -> list[str]:
    """The first few sentences, and where the others are."""
    notes = notes if len(notes) <= MOST_TOLD + 1 else _together(notes)
    few = notes if len(notes) <= MOST_TOLD + 1 else notes[:MOST_TOLD]
    more = len(notes) - len(few)
    return [*map(str, few), *([f"and {more} more: dsim explain {file}"] if more else [])]


def _together(notes: Sequence[Note]) -> list[Note]:
    """One for a key that many services have in vain for the same reason: `memory of web, cart and 9 more`."""
    alike: dict[object, dict[str, Note]] = {}
    for note in notes:
        key, _, name = note.what.partition(" of ")
        alike.setdefault((key, note.reason, note.variants), {})[name] = note
    found = list(notes)
    for by_name in (of for of in alike.values() if len(of) > MOST_TOLD):
        (first, *others), second = by_name.values(), list(by_name)[1]
        joint = replace(first, what=f"{first.what}, {second} and {len(others) - 1} more")
        found = [joint if note is first else note for note in found if note not in others]
    return found


def refuse(notes: Iterable[Note]) -> None:
    """Raises: ScenarioErrors with a sentence for each."""
    if messages := [note.mistake for note in notes if not isinstance(note, Renamed | Caveat)]:
        raise ScenarioErrors(messages)
