"""Notes on settings that are valid but have no effect in this scenario.

A pod's boot time is a true fact even if no pod restarts in the run. Such lines may stay in the file, and every result
mentions that they have no effect. With `--strict` they are errors.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from sim.core.errors import ScenarioErrors
from sim.core.shell import quote_argument
from sim.core.words import listed
from sim.scenario.yaml.tree import Path, path_text

MAX_PRINTED = 3
"""Maximum number of notes printed with a result, unless further ones are warnings."""
NAMED_SECTIONS = ("nodes", "services", "traffic", "stores", "failures", "rollouts")


@dataclass(frozen=True, slots=True)
class Note:
    """A setting that has no effect in the variants that contain it."""

    what: str
    """The setting, such as `start of web`."""
    reason: str
    """Why the setting has no effect, such as `nothing stops or crashes`; empty if `what` already says so."""
    advice: str = ""
    """Advice on what to change."""
    place: str = ""
    """The location, such as `shop.yaml:7: services.web.start: `; empty if the note follows from several lines."""
    variants: tuple[str, ...] = ()
    """The affected variants, or empty if all are affected."""
    is_given_now: bool = False
    """Whether the setting comes from an option such as `--set`, and not from the file."""

    def __str__(self) -> str:
        return f"No effect: {self.what}{f', since {self.reason}' if self.reason else ''}{self._location_text}."

    @property
    def as_error_message(self) -> str:
        """The note as an error message, for `--strict`."""
        if not self.place:
            return str(self)
        return f"{self.place}has no effect, since {self.reason}; {self.advice}{self._location_text}"

    @property
    def _location_text(self) -> str:
        return f" (in variant{'s' if len(self.variants) > 1 else ''} {listed(self.variants)})" if self.variants else ""


@dataclass(frozen=True, slots=True)
class RenamedKeyNote(Note):
    """A note on a key that has been renamed. The old name still works, so this is not an error with `--strict`."""

    def __str__(self) -> str:
        return f"{self.what} {self.reason}; {self.advice}."


@dataclass(frozen=True, slots=True)
class Caveat(Note):
    """A warning about a setting that has an effect, but probably not the intended one. `--strict` does not turn it into
    an error."""

    def __str__(self) -> str:
        return f"Warning: {self.what}{self._location_text}. {self.advice}."


@dataclass(frozen=True, slots=True)
class Clarification(Caveat):
    """A note on what a setting means, where that is easily misread."""

    def __str__(self) -> str:
        return f"Note: {self.what}{self._location_text}. {self.advice}."


def describe_location(path: Path, value: object) -> str:
    """Describe the value at a path in words, such as `start of web` or `app-2 in crash of night`."""
    if isinstance(value, str) and path and isinstance(path[-1], int):
        return f"{value} in {describe_location(path[:-1], None)}"
    if len(path) < 3 or path[0] not in NAMED_SECTIONS:
        return path_text(path)
    return f"{path_text(path[2:])} of {path[1]}"


def summarize_notes(notes: Sequence[Note], file: str) -> list[str]:
    """Return the first few notes and all warnings as sentences, followed by a pointer to the rest.

    A warning may mean that the result is wrong, and `dsim explain` does not know those that arise in a run.
    """
    notes = notes if len(notes) <= MAX_PRINTED + 1 else _grouped_notes(notes)
    later_warnings = [note for note in notes[MAX_PRINTED:] if isinstance(note, Caveat)]
    few = notes if len(notes) <= MAX_PRINTED + 1 else [*notes[:MAX_PRINTED], *later_warnings]
    more = len(notes) - len(few)
    return [*map(str, few), *([f"and {more} more: dsim explain {quote_argument(file)}"] if more else [])]


def _grouped_notes(notes: Sequence[Note]) -> list[Note]:
    """Merge the warnings about a key that has no effect in many services for the same reason into one, such as `memory
    of web, cart and 9 more`."""
    alike: dict[object, dict[str, Note]] = {}
    for note in notes:
        if isinstance(note, Caveat):  # its text is a sentence, not a key and a name
            continue
        key, _, name = note.what.partition(" of ")
        alike.setdefault((key, note.reason, note.variants), {})[name] = note
    found = list(notes)
    for by_name in (group for group in alike.values() if len(group) > MAX_PRINTED):
        (first, *others), second = by_name.values(), list(by_name)[1]
        joint = replace(first, what=f"{first.what}, {second} and {len(others) - 1} more")
        found = [joint if note is first else note for note in found if note not in others]
    return found


def raise_notes_as_errors(notes: Iterable[Note]) -> None:
    """Raise ScenarioErrors with a message for each note about a setting without effect."""
    if messages := [note.as_error_message for note in notes if not isinstance(note, RenamedKeyNote | Caveat)]:
        raise ScenarioErrors(messages)
