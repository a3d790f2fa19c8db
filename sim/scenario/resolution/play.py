"""Read `play:`, the settings that can be changed on the interactive page.

Keys are as for `--set`, and ranges as for `dsim sweep`. The section does not affect the simulation. Its values are
validated when the file is loaded, so that an invalid end of a range is not first discovered in a demonstration.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any, NamedTuple

from sim.core.errors import ScenarioErrors
from sim.model.forms import MistakeError, show
from sim.model.forms.fields import read_label
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.resolution.validation import ValidationResult
from sim.scenario.variants.patch import apply_override, read_overrides
from sim.scenario.variants.ranges import KeyRange, read_range
from sim.scenario.yaml.reader import Problem
from sim.scenario.yaml.tree import SourceMark, YamlList, YamlMapping, copy_tree, path_text

KEY = "play"
EXAMPLE = "{run.load: 50%..300%}"


@dataclass(frozen=True, slots=True)
class PlayControl:
    """A key that can be changed on the page, with its allowed values. `label` is the author's, or empty."""

    label: str
    range: KeyRange
    mark: SourceMark

    @property
    def values_to_validate(self) -> tuple[str, ...]:
        """The values to validate: the ends of a numeric range, or all values."""
        values = self.range.values
        return (values[0], values[-1]) if self.range.numbers else values


class PlayControlError(NamedTuple):
    """The reason why a value of an interactive control (a `play` entry) is invalid in a variant. `is_there` tells
    whether the variant has the control's key."""

    is_there: bool
    text: str


Judge = Callable[[YamlMapping], ValidationResult]
KnobValue = tuple[PlayControl, str]
"""A control of the interactive page (a `play` entry), paired with one of its values."""


def read_play(tree: YamlMapping) -> tuple[tuple[PlayControl, ...], list[Problem]]:
    """Return the controls of the interactive page that a file declares under `play:`, and their syntax errors."""
    if KEY not in tree:
        return (), []
    given = tree[KEY]
    if not isinstance(given, YamlMapping) or not given:
        text = f"got {show(given)}; must be a mapping of keys to ranges; write e.g. {KEY}: {EXAMPLE}"
        return (), [(tree.marks[KEY], text)]
    knobs: dict[str, PlayControl] = {}
    problems: list[Problem] = []
    for name, value in given.items():
        try:
            knob = _parse_knob(name, value, given.marks[name])
            if knob.range.key in knobs:
                raise MistakeError(f"got {knob.range.key} a second time; remove one of the two")
            knobs[knob.range.key] = knob
        except MistakeError as error:
            problems.append((given.marks[name], error.text))
    return tuple(knobs.values()), problems


def _parse_knob(name: str, value: Any, mark: SourceMark) -> PlayControl:
    """Parse one control of the interactive page from `key: range` or `label: {key: range}`."""
    label, key = "", name
    if isinstance(value, YamlMapping) and list(value) != ["log"]:
        if len(value) != 1:
            raise MistakeError(f"got {show(value)}; must be a range, or one key with its range; write e.g. {EXAMPLE}")
        label = read_label(name)
        [(key, value)] = value.items()
    given = [to_inline_yaml(item) for item in value] if isinstance(value, YamlList) else value
    try:
        read_overrides([f"{key}=1"])
    except ScenarioErrors as error:
        raise MistakeError(error.messages[0].partition(": ")[2]) from None
    return PlayControl(
        label, read_range(key, to_inline_yaml(given) if isinstance(given, YamlMapping) else given, fine=True), mark
    )


def validate_knobs(knobs: Sequence[PlayControl], documents: Mapping[str, YamlMapping], judge: Judge) -> list[Problem]:
    """Return an error for each interactive control that has a value which is invalid in every variant. `documents`
    holds the YAML tree of each variant."""
    refused: dict[KnobValue, PlayControlError] = {}
    open_ends = [(knob, value) for knob in knobs for value in knob.values_to_validate]
    for document in documents.values():
        found = dict(_knob_errors(open_ends, document, judge))
        open_ends = list(found)
        for end, refusal in found.items():
            refused[end] = max(refused.get(end, refusal), refusal, key=lambda error: error.is_there)
    first = {knob.range.key: (knob.mark, refused[knob, value].text) for knob, value in reversed(open_ends)}
    return [first[knob.range.key] for knob in knobs if knob.range.key in first]


def _knob_errors(
    ends: Sequence[KnobValue], document: YamlMapping, judge: Judge
) -> Iterator[tuple[KnobValue, PlayControlError]]:
    """Yield the invalid values of the interactive controls. All controls are validated together, which is faster, and
    one by one only if that fails."""
    by_key: dict[str, list[KnobValue]] = {}
    for end in ends:
        by_key.setdefault(end[0].range.key, []).append(end)
    for row in zip_longest(*by_key.values()):
        together = [end for end in row if end is not None]
        if len(together) > 1 and _knob_error(together, document, judge) is None:
            continue
        for end in together:
            if refusal := _knob_error([end], document, judge):
                yield end, refusal


def _knob_error(ends: Sequence[KnobValue], document: YamlMapping, judge: Judge) -> PlayControlError | None:
    """Return the reason why a variant is invalid with these values, or None if it is valid."""
    tree = copy_tree(document)
    for key, value, mark in read_overrides(f"{knob.range.key}={value}" for knob, value in ends):
        if problems := apply_override(tree, key, value, mark):
            return PlayControlError(False, problems[0][1])
    judgement = judge(tree)
    if judgement.lacks_plugin and not any(finding.mark.origin for finding in judgement.findings):
        return None
    for mark, text in judgement.findings:
        return PlayControlError(True, text if mark.origin else f"with {ends[0][1]}, {path_text(mark.path)}: {text}")
    return None
