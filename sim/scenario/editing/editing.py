"""Change values in the text of a scenario file, keeping its comments and layout."""

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.paths import portable_path
from sim.core.shell import join_command
from sim.model import Model
from sim.model.forms.scalar import to_inline_yaml
from sim.model.nodes.regional_counts import region_of_each
from sim.scenario.editing.overrides import as_assignments, set_options
from sim.scenario.loader import Scenario, load_text
from sim.scenario.resolved import model_to_plain_data
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.entries import is_replaced, merged_entry_path, replaced_names
from sim.scenario.variants.patch import read_variants, value_at_dotted_key, with_nested_entries
from sim.scenario.variants.unknowns import key_path
from sim.scenario.yaml.layout import (
    STEP,
    TextSpan,
    append_mapping_entries,
    entry_lines,
    indent_step,
    root_span,
    scalar_spans,
    with_replacements,
)
from sim.scenario.yaml.pasted import clean_pasted_text
from sim.scenario.yaml.reader import parse_yaml_value, read_tree
from sim.scenario.yaml.syntax import NOT_YAML

Edit = tuple[Sequence[str], Any]
"""A path of keys and its new value; None removes the entry."""
_FILE_NAME = re.compile(r"[^\s(),=\"']+")


def set_value_in_text(text: str, path: Sequence[str], value: Any) -> str:
    """Return the text with a value at a path of keys; None removes the entry. Missing mappings are added.

    A list, an alias or an empty mapping on the path is rewritten as a whole. The caller should load the result,
    because a change below an anchor also changes its aliases.
    """
    node = whole = root_span(text)
    keys: list[str] = []
    for depth, part in enumerate(path):
        key = _key_as_written(node, keys, part)
        if key is None:
            entries = _with_value_at_path(None, path[depth:], value)
            if value is None:
                return text
            if depth == 0 and len(path) > 1 and not whole.is_flow:
                return _add_section_to_text(text, part, entries[part], whole)
            return append_mapping_entries(text, node, entries, indent_step(whole))
        parent, node, rest = node, node.entries[key], path[depth + 1 :]
        keys.append(key)
        if rest and not node.entries:
            return _replace_value_text(text, node, _with_value_at_path(_data_at_path(text, keys), rest, value))
    if value is not None:
        return _replace_value_text(text, node, value)
    if len(parent.entries) == 1:
        return set_value_in_text(text, keys[:-1], None)
    if parent.is_flow:
        before = re.search(r",\s*\Z", text[: node.key_start])
        after = re.match(r"\s*,\s*", text[node.end :])
        start, end = (
            before.start() if before and not after else node.key_start,
            node.end + (after.end() if after else 0),
        )
        return text[:start] + text[end:]
    line_end = text.find("\n", node.end)
    return text[: text.rfind("\n", 0, node.key_start) + 1] + (text[line_end + 1 :] if line_end >= 0 else "")


def _add_section_to_text(text: str, name: str, entries: Mapping[str, Any], whole: TextSpan) -> str:
    """Add a section in block style, so that each later entry gets a line of its own."""
    newline, step = "\r\n" if "\r\n" in text else "\n", indent_step(whole)
    lines = [line for key, value in entries.items() for line in entry_lines(key, value, whole.column + step, step)]
    line_end = re.compile(r"\r?\n|\Z").search(text, whole.end)
    assert line_end is not None
    section = newline.join(["", "", f"{' ' * whole.column}{name}:", *lines])
    return text[: line_end.start()] + section + text[line_end.start() :]


def _key_as_written(node: TextSpan, keys: Sequence[str], part: str) -> str | None:
    """Return the key as the file spells it, which may be an alias such as `replicas`."""
    if part in node.entries:
        return part
    wanted = key_path(".".join([*keys, part]))
    return next((key for key in node.entries if key_path(".".join([*keys, key])) == wanted), None)


def _data_at_path(text: str, keys: Sequence[str]) -> Any:
    value: Any = read_tree(text, "")[0]
    for key in keys:
        value = value[key]
    return value


def _with_value_at_path(data: Any, path: Sequence[str], value: Any) -> Any:
    """Return a copy of plain data with a value at a path."""
    if not path:
        return value
    if isinstance(data, list) and path[0].isdigit():
        return [
            _with_value_at_path(item, path[1:], value) if n == int(path[0]) else item for n, item in enumerate(data)
        ]
    entries = dict(data) if isinstance(data, Mapping) else {}
    entries[path[0]] = _with_value_at_path(entries.get(path[0]), path[1:], value)
    return {key: item for key, item in entries.items() if key != path[0] or item is not None}


def _replace_value_text(text: str, node: TextSpan, value: Any) -> str:
    gap = re.compile(r"\s*:[ \t]*").match(text, node.key_end)
    is_on_line = gap is not None and gap.end() < node.end and text[gap.end()] not in "\r\n#"
    lead = gap[0] if gap and is_on_line else ": "
    return f"{text[: node.key_end]}{lead}{to_inline_yaml(value)}{text[node.end :]}"


def rewrite_without_comments(text: str) -> str:
    """Return the same document written anew, with its aliases expanded and without comments."""
    tree = read_tree(text, "")[0]
    return "".join(f"{line}\n" for key, value in tree.items() for line in entry_lines(key, value, 0, STEP))


def edited_scenario(
    scenario: Scenario, variant: str, changes: Mapping[str, str], further_edits: Sequence[Edit] = ()
) -> tuple[Scenario, bool]:
    """Write `--set` changes of one variant into the text. Return the new scenario, and whether it keeps its layout.

    The text is checked: the variant must be the model that the changes give. Raises: DsimError if it cannot be.
    """
    assert scenario.file is not None
    name = scenario.file.name
    model = scenario.resolve(variant, changes)
    edits = [
        *(
            (_edit_path(scenario, variant, key), _value_to_write(scenario.forms[variant], key, text))
            for key, text in changes.items()
        ),
        *further_edits,
    ]
    wanted = _comparable_model(model)
    replacements = _replace_edits(scenario, variant, dict(zip(changes, edits, strict=False)))
    attempts = [edits, [*edits, *replacements]] if replacements else [edits]
    for keeps_layout, attempt in product((True, False), attempts):
        with suppress(ScenarioErrors, *NOT_YAML):
            text = clean_pasted_text(scenario.text, name) if keeps_layout else rewrite_without_comments(scenario.text)
            for path, value in attempt:
                text = set_value_in_text(text, path, value)
            result = load_text(text, name, folder=scenario.file.folder, tries_play=False)
            if _comparable_model(result.resolve(variant)) == wanted:
                return result, keeps_layout
    options = join_command(set_options(scenario, changes, after=scenario.overrides))
    raise DsimError(f"{name}: the new values cannot be written into this file; use {options}")


def _replace_edits(scenario: Scenario, variant: str, edits: Mapping[str, Edit]) -> list[Edit]:
    """Return the edit of `replace` after which a variant no longer merges the mappings that `edits` write into it."""
    assert scenario.file is not None
    keys = [key for key, (path, value) in edits.items() if path[0] == "variants" and isinstance(value, Mapping)]
    names = replaced_names(read_variants(scenario.file.document.tree)[0][variant])
    return [(("variants", variant, "replace"), list(dict.fromkeys([*names, *keys])))] if keys else []


def _value_to_write(form: ScenarioForm, key: str, text: str) -> Any:
    """Return the data of a change. A number of instances is divided among the regions, as an override would be."""
    value, service = parse_value(text, key), form.services.get(key.removeprefix("services.").removesuffix(".instances"))
    if service is None or not isinstance(value, int) or not isinstance(service.given.get("instances"), Mapping):
        return value
    regions = region_of_each(service.counts_by_region, value)
    return {region: regions.count(region) for region in service.counts_by_region}


def with_overrides(scenario: Scenario, variant: str, changes: Mapping[str, str]) -> Scenario:
    """Return the scenario with its own overrides and these changes written into its text. Raises: DsimError."""
    assert scenario.file is not None
    given = as_assignments(scenario.file.document.tree, variant, scenario.overrides)
    return edited_scenario(scenario, variant, given | dict(changes))[0]


def parse_value(text: str, key: str = "") -> Any:
    """Return the plain data of a value in `--set` syntax. Under some keys, a number is text."""
    return parse_yaml_value(text, "", path=(key,) if key else ())[0]


def _comparable_model(model: Model) -> dict[str, Any]:
    """Return the model as plain data for comparison, without the measurement time ranges that `expect` claims add."""
    return model_to_plain_data(replace(model, run=replace(model.run, spans=())))


def _edit_path(scenario: Scenario, variant: str, key: str) -> Sequence[str]:
    """Return the path at which to write a key: in the variant, or at the top level if the baseline inherits it."""
    assert scenario.file is not None
    tree, path = scenario.file.document.tree, key_path(key)
    patch = read_variants(tree)[0][variant]
    for dotted in reversed([name for name in patch if "." in name]):  # these are applied last, in order
        above = key_path(dotted)
        if path[: len(above)] == above:
            below = path[len(above) :]
            is_inherited = bool(below) and merged_entry_path(tree, dotted, patch[dotted]) is not None
            if not is_inherited or any(key_path(f"{dotted}.{name}")[-1] == below[0] for name in patch[dotted]):
                return ("variants", variant, dotted, *below)
        elif above[: len(path)] == path:
            return ("variants", variant, key)
    patch = with_nested_entries(tree, patch)
    is_new = path[0] in patch and value_at_dotted_key(tree, ".".join(path[:2])) is None
    is_given = is_new or is_replaced(tree, patch, path) or value_at_dotted_key(patch, key) is not None
    is_own = variant != scenario.baseline or is_given
    return ("variants", variant, *path) if is_own else path


def text_for_other_folder(scenario: Scenario, folder: Path) -> str:
    """Return a scenario's text with its relative file paths rewritten, so that they still resolve when it is saved in
    `folder`."""
    assert scenario.file is not None
    text, home = scenario.text, scenario.file.folder or Path()
    if home.resolve() == folder.resolve():
        return text
    included = {os.path.abspath(home / name) for name in list(scenario.files)[1:]}

    def moved(name: str) -> str:
        if os.path.isabs(name) or os.path.abspath(home / name) not in included | scenario.named_files:
            return name
        return portable_path(os.path.realpath(home / name), folder.resolve())

    replacements = []
    for start, end, event in scalar_spans(text):
        if event.style in ("|", ">") or not (value := event.value):
            continue
        new = moved(value)
        if new == value and "(" in value:  # the short form, such as trace(arrivals.csv)
            head, _, arguments = value.partition("(")
            new = f"{head}({_FILE_NAME.sub(lambda match: moved(match[0]), arguments)}"
        if new != value:
            replacements.append((start, end, to_inline_yaml(new)))
    return with_replacements(text, replacements)
