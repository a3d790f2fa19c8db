"""Compare two scenarios or variants key by key, as they are written."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from sim.core.units import UnitError, parse_duration, parse_rate, parse_share, parse_size
from sim.model import Model
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.loader import Scenario
from sim.scenario.resolution.validation import validate_variant
from sim.scenario.sections.document import EVIDENCE, FILE_ONLY, ScenarioForm
from sim.scenario.variants.patch import apply_variant, read_variants
from sim.scenario.yaml.tree import Path, path_text, without_keys


@dataclass(frozen=True)
class KeyChange:
    """A difference at one key path. `old` or `new` is None if the key is absent on that side."""

    path: Path
    old: Any
    new: Any

    def __str__(self) -> str:
        old, new = ("not set" if value is None else to_inline_yaml(value) for value in (self.old, self.new))
        return f"{path_text(self.path)}: {old} → {new}"

    def to_json_data(self) -> dict[str, Any]:
        """Return the key path and both values as plain data."""
        return {"path": list(self.path), "old": self.old, "new": self.new}

    def split_by_key(self, depth: int) -> Iterator[KeyChange]:
        """Split an added or removed mapping into changes of its keys, down to paths of length `depth`."""
        whole = self.new if self.old is None else self.old if self.new is None else None
        if len(self.path) >= depth or not isinstance(whole, Mapping) or not whole:
            yield self
            return
        for key, value in whole.items():
            yield from KeyChange(
                (*self.path, key), *((None, value) if self.old is None else (value, None))
            ).split_by_key(depth)


@dataclass(frozen=True)
class ComparedVariant:
    """One side of a comparison. With `is_whole`, the other variants of its file are compared too."""

    scenario: Scenario
    variant: str
    is_whole: bool = False

    @property
    def model(self) -> Model:
        return self.scenario.resolve(self.variant)

    @property
    def form(self) -> ScenarioForm:
        return self.scenario.forms[self.model.variant]

    @cached_property
    def tree(self) -> dict[str, Any]:
        """The variant's YAML tree with canonical key names. Unlike the validated `form`, the tree keeps settings that
        have no effect."""
        assert self.scenario.file is not None
        whole = self.scenario.file.document.tree
        patched, _ = apply_variant(without_keys(whole, *FILE_ONLY), read_variants(whole)[0][self.model.variant])
        validate_variant(patched, self.variant, self.scenario.file.folder)
        found = {key: value for key, value in patched.items() if key != "scenario"}
        sections = ("variants", "expect", "play", *EVIDENCE)
        return found | {key: whole[key] for key in sections if self.is_whole and key in whole}


def diff_documents(old: Any, new: Any, path: Path = ()) -> Iterator[KeyChange]:
    """Yield the differences between two documents. Mappings and equally long lists are compared by entry; `1s` equals
    `1000ms`."""
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        for key in {**old, **new}:
            yield from diff_documents(old.get(key), new.get(key), (*path, key))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new) and isinstance([*old, 0][0], Mapping):
        for number, pair in enumerate(zip(old, new, strict=True)):
            yield from diff_documents(*pair, (*path, number))
    elif old != new and _parsed_quantity(old) != _parsed_quantity(new):
        yield KeyChange(path, old, new)


def _parsed_quantity(value: Any) -> Any:
    for parse in (parse_duration, parse_size, parse_rate, parse_share) if isinstance(value, str) else ():
        with suppress(UnitError):
            return parse, parse(value)
    return value
