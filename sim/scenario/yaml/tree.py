"""The parsed form of a scenario file: mappings and lists that record where each key was written."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from sim.core.overrides import PLAIN

Path = tuple[str | int, ...]


@dataclass(frozen=True, slots=True)
class SourceMark:
    """Where a value was written: its path in the file (variants included), and the line, counted from 1."""

    path: Path
    line: int
    origin: str = ""
    """The command-line option that gave the value, if it did not come from a file."""
    file: str = ""
    """The included file that contains the value; empty for the scenario file itself."""
    operator: str = field(default=PLAIN, compare=False)
    """For the key of an override: whether a mapping is merged or replaced (`sim.core.overrides`)."""
    profile: str = ""
    """The profile that gave the value; empty for the scenario's own keys."""

    def message_prefix(self, file: str) -> str:
        """Return the prefix of a message, such as `knee.yaml:12: services.cart.instances: `. `file` is the scenario
        file."""
        key = path_text(self.path)
        if self.profile and self.path[:1] != ("profiles",):
            key += f" (from the profile {self.profile})"
        if self.origin:
            return f"{self.origin} {key}: "
        return f"{self.file or file}:{self.line}: " + (f"{key}: " if self.path else "")


class YamlMapping(dict[str, Any]):
    """A YAML mapping. `marks` has the location of each key."""

    def __init__(self, mark: SourceMark) -> None:
        super().__init__()
        self.mark = mark
        self.marks: dict[str, SourceMark] = {}

    def put(self, key: str, value: Any, mark: SourceMark) -> None:
        self[key] = value
        self.marks[key] = mark

    def drop(self, key: str) -> None:
        del self[key]
        del self.marks[key]

    def rename(self, old: str, new: str) -> None:
        """Rename a key, keeping its position and its line."""
        for key, value in list(self.items()):
            mark = self.marks[key]
            self.drop(key)
            if key == old:
                path: Path = (*mark.path[:-1], new)
                key, value, mark = new, copy_tree(value, path), replace(mark, path=path)
            self.put(key, value, mark)

    def entries(self) -> Iterable[tuple[str, Any]]:
        return self.items()


class YamlList(list[Any]):
    """A YAML list. `marks` has the location of each item."""

    def __init__(self, mark: SourceMark) -> None:
        super().__init__()
        self.mark = mark
        self.marks: list[SourceMark] = []

    def put(self, index: int, value: Any, mark: SourceMark) -> None:
        self.insert(index, value)
        self.marks.insert(index, mark)

    def drop(self, index: int) -> None:
        del self[index]
        del self.marks[index]

    def entries(self) -> Iterable[tuple[int, Any]]:
        return enumerate(self)


_TREES = YamlMapping, YamlList


def _walk_path(tree: Any, path: Sequence[str | int]) -> Iterator[tuple[str | int, SourceMark, Any]]:
    """Yield each existing part of a path, with its mark and its value.

    A name at a list is skipped, because shorthands omit keys that the canonical form has.
    """
    for part in path:
        if (isinstance(tree, YamlMapping) and part in tree) or (
            isinstance(tree, YamlList) and part in range(len(tree))
        ):
            mark, tree = tree.marks[part], tree[part]  # type: ignore[index]
            yield part, mark, tree
        elif not (isinstance(tree, YamlList) and isinstance(part, str)):
            return


def locate_mark(tree: Any, path: Sequence[str | int]) -> SourceMark:
    """Return the source position (file and line) of the value at `path`, or of its nearest existing ancestor."""
    marks: list[SourceMark] = [tree.mark, *(mark for _, mark, _ in _walk_path(tree, path))]
    return marks[-1]


def copy_tree(value: Any, path: Path | None = None) -> Any:
    """Return a deep copy of a YAML tree. If `path` is given, the copy's source positions report that key path."""
    if not isinstance(value, _TREES):
        return value
    copy: Any = (YamlList if isinstance(value, YamlList) else YamlMapping)(_mark_with_path(value.mark, path))
    marks: Any = value.marks
    for key, item in value.entries():
        if path is None:
            copy.put(key, copy_tree(item) if isinstance(item, _TREES) else item, marks[key])
        else:
            copy.put(key, copy_tree(item, (*path, key)), _mark_with_path(marks[key], (*path, key)))
    return copy


def with_marks(value: Any, change: Callable[[SourceMark], SourceMark]) -> Any:
    """Return a deep copy of a YAML tree in which `change` has replaced each source position."""
    if not isinstance(value, _TREES):
        return value
    copy: Any = type(value)(change(value.mark))
    marks: Any = value.marks
    for key, item in value.entries():
        copy.put(key, with_marks(item, change), change(marks[key]))
    return copy


def is_same_source(one: Any, other: Any) -> bool:
    """Return whether two values are copies of the same source text. Equal values from two locations are not."""
    if type(one) is not type(other) or not isinstance(one, _TREES):
        return one is other
    return (
        one.mark == other.mark
        and one.marks == other.marks
        and all(a == b and is_same_source(x, y) for (a, x), (b, y) in zip(one.entries(), other.entries(), strict=True))
    )


def without_keys(tree: YamlMapping, *keys: str) -> YamlMapping:
    """Return a shallow copy of a mapping without some keys."""
    result = YamlMapping(tree.mark)
    for key, value in tree.items():
        if key not in keys:
            result.put(key, value, tree.marks[key])
    return result


def existing_prefix(tree: Any, path: Sequence[str | int]) -> Path:
    """Return the longest prefix of a key path that exists in the YAML tree, following the path as `locate_mark`
    does."""
    return tuple(part for part, _, _ in _walk_path(tree, path))


def value_at(tree: Any, path: Sequence[str | int]) -> Any:
    """Return the value at a path, or None if there is none."""
    found = [tree, *(value for _, _, value in _walk_path(tree, path))]
    return found[-1] if len(found) == len(path) + 1 else None


def section_entry_names(tree: YamlMapping, section: str) -> frozenset[str] | None:
    """Return the names in a section, or None if it is not a mapping."""
    entries = tree.get(section)
    return frozenset(entries) if isinstance(entries, YamlMapping) else None


def edit_tree(tree: YamlMapping, changes: Mapping[Path, Any]) -> None:
    """Set the values at some paths in place. None removes an entry, and later list items move up."""
    order = sorted(changes, key=lambda path: [(isinstance(part, int), part) for part in path], reverse=True)
    for path in order:
        here: Any = tree
        for part in path[:-1]:
            here = here[part]
        last, value = path[-1], changes[path]
        if value is not None:
            here.put(last, value, SourceMark(path, here.mark.line))
        else:
            here.drop(last)


def count_values(value: Any) -> int:
    """Return the number of values in a tree, including the root."""
    return (
        1 + sum(count_values(item) for _, item in value.entries()) if isinstance(value, YamlMapping | YamlList) else 1
    )


def nesting_depth(value: Any) -> int:
    """Return the nesting depth of mappings and lists."""
    return (
        1 + max((nesting_depth(item) for _, item in value.entries()), default=0)
        if isinstance(value, YamlMapping | YamlList)
        else 0
    )


def path_text(path: Path) -> str:
    """Format a path for messages, as in `services.api.steps[0].cpu`."""
    text = ""
    for part in path:
        if isinstance(part, int):
            text += f"[{part}]"
        else:
            shown = part if part.isprintable() and len(part) <= 60 else ascii(part[:60])
            text += f".{shown}" if text else shown
    return text


def _mark_with_path(mark: SourceMark, path: Path | None) -> SourceMark:
    return mark if path is None else replace(mark, path=path)
