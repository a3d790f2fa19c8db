"""Collect the errors and notes of a scenario, each with its location and reported once."""

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from sim.core.errors import InputProblem, Location
from sim.model.forms import Form, MistakeError, MistakesError
from sim.scenario.yaml.tree import SourceMark, YamlMapping, locate_mark


class Finding(NamedTuple):
    """An error message with its location in the file."""

    mark: SourceMark
    text: str


class Findings:
    """Collects the errors and the ineffective lines of one variant.

    `removed` are the locations in the document that could not be read, and were removed or replaced. Checks that depend
    on them are skipped: an endpoint with misspelt steps is not reported as unknown.
    """

    def __init__(self, removed: Collection[Location] = ()) -> None:
        self.removed = frozenset(removed)
        self._above_removed = {gone[:n] for gone in removed for n in range(len(gone))}
        self._found: dict[Finding, None] = {}
        self._idle: dict[SourceMark, str] = {}
        self._useful: set[SourceMark] = set()
        self._open_to_code: set[SourceMark] = set()

    def __iter__(self) -> Iterator[Finding]:
        return iter(self._found)

    def __len__(self) -> int:
        return len(self._found)

    def checkpoint(self) -> Callable[[], None]:
        """Return a function that forgets all that is recorded from now on."""
        kept = dict(self._found), dict(self._idle), set(self._useful), set(self._open_to_code)

        def restore() -> None:
            self._found, self._idle, self._useful, self._open_to_code = kept

        return restore

    def can_judge(self, *needs: Location) -> bool:
        """Return whether a validation check can run: no invalid value was removed at, above or below the key paths that
        the check needs."""
        return not any(
            need in self._above_removed or any(need[:n] in self.removed for n in range(len(need) + 1)) for need in needs
        )

    def add(self, form: Form, location: Location, text: str, *needs: Location) -> None:
        """Record an error at a key path inside the scenario mapping `form`, unless that path or one of the paths in
        `needs` could not be read."""
        assert isinstance(form.given, YamlMapping), f"{type(form).__name__} was not read from a file"
        mark = locate_mark(form.given, location)
        if self.can_judge(path_without_variant_prefix(mark), *needs):
            self._found[Finding(mark, text)] = None

    def add_error(self, form: Form, error: MistakeError | MistakesError, *location: str | int) -> None:
        """Record an exception that was raised while validating a key path inside the scenario mapping `form`."""
        for item in error.found if isinstance(error, MistakesError) else (InputProblem((), error.text),):
            self.add(form, (*location, *item.location), item.text)

    def record_setting_effect(self, form: Form, location: Location, useful: bool, text: str, *, part: str = "") -> None:
        """Record whether the setting at a location inside a form has an effect. One that never does becomes a note.

        `text` completes "No effect, since …", with advice after a semicolon. `part` limits the note to one part of the
        setting.
        """
        assert isinstance(form.given, YamlMapping), f"{type(form).__name__} was not read from a file"
        mark = locate_mark(form.given, location)
        if part:
            mark = replace(mark, path=(*mark.path, part))
        if useful:
            self._useful.add(mark)
        else:
            self._idle.setdefault(mark, text)

    def record_visible_effect(self, form: Form, location: Location, useful: bool, text: str) -> None:
        """Like `record_setting_effect`, for a setting that users' code can also bring into effect."""
        assert isinstance(form.given, YamlMapping), f"{type(form).__name__} was not read from a file"
        self._open_to_code.add(locate_mark(form.given, location))
        self.record_setting_effect(form, location, useful, text)

    def allow_for_custom_code(self) -> None:
        """Withdraw the notes of `record_visible_effect`."""
        self._useful |= self._open_to_code

    @property
    def ineffective_locations(self) -> dict[SourceMark, str]:
        """The file positions of the settings that have no effect in this variant, each with the reason. A setting that
        affects at least one call is not included."""
        return {mark: text for mark, text in self._idle.items() if mark not in self._useful}

    def unreadable_entries(self, section: str) -> set[str]:
        """Return the entries of a section that could not be read at all."""
        return {str(gone[1]) for gone in self.removed if len(gone) == 2 and gone[0] == section}


def path_without_variant_prefix(mark: SourceMark) -> Location:
    """Return the key path of a source position within the variant's merged document, that is, without the
    `variants.NAME` prefix."""
    return mark.path[2:] if mark.path[:1] == ("variants",) else mark.path
