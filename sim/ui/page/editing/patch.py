"""Export the changes made on the page as a new variant or as faults: as text to copy, or written into the file."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from sim.core.encodings import encode_like
from sim.core.errors import DsimError, ScenarioErrors
from sim.experiment.storage.folder import write_atomically
from sim.model import Model
from sim.model.forms import MistakeError
from sim.model.forms.fields import read_identifier
from sim.scenario import Scenario, load_text
from sim.scenario.resolved import model_to_plain_data
from sim.scenario.sections.document import FILE_ONLY
from sim.scenario.variants import kinds
from sim.scenario.variants.patch import (
    apply_override,
    apply_variant,
    canonicalize_keys,
    override_texts,
    read_overrides,
    read_variants,
)
from sim.scenario.yaml.files import decode_scenario_text
from sim.scenario.yaml.layout import STEP, append_mapping_entries, entry_lines, indent_step, root_span
from sim.scenario.yaml.tree import YamlMapping, copy_tree, without_keys
from sim.ui.page.controls.injected_faults import State, scenario_of_state, state_overrides
from sim.ui.page.controls.labels import plain_value

VARIANTS, FAILURES = "variants", "failures"
COPY = "copy the text and put it into the file by hand"


def patch_text(scenario: Scenario, state: State) -> str:
    """Return the changes made on the page as the YAML of a variant, to be pasted into the scenario file. Raises:
    DsimError if the changes are invalid."""
    useful = _effective_changes(scenario, state)
    if not useful:
        return f"# Nothing is changed. This is the variant {state['variant']} as defined in the file.\n"
    names = [f"{state['variant']}_changed", *(f"{state['variant']}_changed_{n}" for n in range(2, 200))]
    name = next(name for name in names if name not in scenario.variants)
    entries = _variant_entries(scenario, name, _merge_patch_for(scenario, state["variant"], useful))
    return "\n".join(
        [f"{VARIANTS}:", *(line for entry in entries.items() for line in entry_lines(*entry, STEP, STEP)), ""]
    )


def save_as_variant(scenario: Scenario, state: State, name: str) -> str:
    """Write the state into the scenario's file as a new variant, and return its name. Every other line stays.

    The new text is read and resolved before it is written: the new variant has to be exactly what was simulated, and
    the others what they were. Raises: DsimError, and the file is unchanged.
    """
    _check_name(scenario, name)
    path, data, text = _read_unchanged_file(scenario)
    patch = _merge_patch_for(scenario, state["variant"], _effective_changes(scenario, state))
    longer = _append_entries(text, VARIANTS, _variant_entries(scenario, name, patch))
    _verify_saved_text(scenario, state, name, longer)
    write_atomically(path, encode_like(data, longer))
    return name


def save_faults(scenario: Scenario, state: State) -> list[str]:
    """Write the injected faults under the file's `failures`, where they apply to all variants, and return their names.

    Raises: DsimError, and the file is unchanged.
    """
    assert scenario.file is not None
    path, data, text = _read_unchanged_file(scenario)
    alone, variant = {**state, "set": {}}, state["variant"]
    faults = {key.partition(".")[2]: plain_value(value) for key, value in state_overrides(scenario, alone).items()}
    if not faults:
        raise DsimError("There is no fault to write: click a machine or a call first.")
    longer, instead = _append_entries(text, FAILURES, faults), "Save them as a variant instead."
    try:
        after = load_text(longer, scenario.file.name, scenario.overrides, folder=scenario.file.folder)
    except ScenarioErrors as error:
        raise DsimError(f"These faults do not fit the whole file. {instead} {error.messages[0]}") from None
    found, wanted = (
        sorted(map(repr, version.models[variant].faults)) for version in (after, scenario_of_state(scenario, alone))
    )
    if found != wanted:
        raise DsimError(f"The variant {variant} would not get these faults from the file. {instead}")
    write_atomically(path, encode_like(data, longer))
    return list(faults)


def _read_unchanged_file(scenario: Scenario) -> tuple[Path, bytes, str]:
    """Return the file's path, bytes and text. Raises: DsimError if it has changed since it was loaded."""
    assert scenario.file is not None
    path = Path(scenario.file.name)
    data, text = read_bytes_and_text(path)
    if text != scenario.text:
        raise DsimError(f"{path} was changed a moment ago. Nothing was saved; try again.")
    return path, data, text


def _check_name(scenario: Scenario, name: str) -> None:
    try:
        read_identifier(name)
    except MistakeError as error:
        raise DsimError(f"The name of a variant: {error.text}") from None
    if name in scenario.variants:
        raise DsimError(f"There is a variant {name} already; choose another name.")


def read_bytes_and_text(path: Path) -> tuple[bytes, str]:
    """Return a file's bytes and its text. Raises: DsimError."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise DsimError(f"{path}: cannot be read: {error.strerror}; {COPY}") from None
    return data, decode_scenario_text(data, str(path))


# The variant --------------------------------------------------------------------------------------------------------


def _effective_changes(scenario: Scenario, state: State) -> dict[str, str]:
    """Return the overrides made on the page, without those that make no difference to the model."""
    given, variant = state_overrides(scenario, state), state["variant"]
    if not given:
        return given
    whole = scenario_of_state(scenario, state).models[variant]
    for key in list(given):
        fewer = {other: value for other, value in given.items() if other != key}
        try:
            if scenario.changed(fewer, [variant]).models[variant] == whole:
                given = fewer
        except ScenarioErrors:  # the others need it
            continue
    return given


def _merge_patch_for(scenario: Scenario, variant: str, changes: Mapping[str, str]) -> dict[str, Any]:
    """Return the merge patch that turns the rest of the file into the variant with these changes.

    Both sides are taken as written. Validating a scenario renames aliases such as `max.poll.records`, and a comparison
    with the validated keys would report each alias as a change.
    """
    assert scenario.file is not None
    document = scenario.file.document.tree
    own = read_variants(document)[0][variant]
    target, _ = apply_variant(without_keys(document, *FILE_ONLY), own)
    for key, value, mark in read_overrides([*scenario.overrides, *override_texts(changes)]):
        if key.partition(".")[0] not in FILE_ONLY:
            apply_override(target, key, value, mark)
    replaced = own.get("replace", [])
    sections = [name for name in ([replaced] if isinstance(replaced, str) else replaced) if name in target]
    base = copy_tree(without_keys(document, *FILE_ONLY, *sections))
    whole = {"replace": sections, **{name: target[name] for name in sections}} if sections else {}
    return {**whole, **_merge_patch(base, target, kinds.scenario_node())}


def _merge_patch(base: YamlMapping, target: YamlMapping, place: kinds.SchemaNode) -> dict[str, Any]:
    """Return the JSON merge patch that turns `base` into `target`. Keys that the patch removes implicitly, because they
    conflict with its own, get no explicit null."""
    canonicalize_keys(base, place)
    canonicalize_keys(target, place)
    patch: dict[str, Any] = {}
    for key, value in target.items():
        if isinstance(value, YamlMapping) and isinstance(base.get(key), YamlMapping) and base[key] != value:
            patch[key] = _merge_patch(base[key], value, place.child_node(key))
        elif key not in base or base[key] != value:
            patch[key] = value
    gone = [key for key in base if key not in target]
    return dict.fromkeys(key for key in gone if key not in place.displaced_keys(base, patch)) | patch


def _variant_entries(scenario: Scenario, name: str, patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entries to add to `variants`. A file without that section also gets its implicit baseline."""
    assert scenario.file is not None
    is_first = VARIANTS not in scenario.file.document.tree
    return {**({scenario.baseline: {}} if is_first else {}), name: patch}


# The file -----------------------------------------------------------------------------------------------------------


def _append_entries(text: str, section: str, entries: Mapping[str, Any]) -> str:
    whole = root_span(text)
    if section not in whole.entries:
        return append_mapping_entries(text, whole, {section: entries}, indent_step(whole))
    place = whole.entries[section]
    if not place.entries:
        raise DsimError(f"The {section} of this file are defined elsewhere; {COPY}.")
    return append_mapping_entries(text, place, entries, indent_step(whole))


def _verify_saved_text(scenario: Scenario, state: State, name: str, text: str) -> None:
    """Check that the new variant equals what was simulated and that the others are unchanged. Raises: DsimError."""
    assert scenario.file is not None
    file = scenario.file
    try:
        before = load_text(scenario.text, file.name, folder=file.folder) if scenario.overrides else scenario
        after = load_text(text, file.name, folder=file.folder)
    except ScenarioErrors as error:
        raise DsimError(f"Nothing was saved, since the file would be invalid. {error.messages[0]}") from None
    wanted = {variant: _simulated_content(model) for variant, model in before.models.items()}
    wanted[name] = _simulated_content(scenario_of_state(scenario, state).models[state["variant"]])
    if {variant: _simulated_content(model) for variant, model in after.models.items()} != wanted:
        raise DsimError(f"This change cannot be written as a variant of the file; {COPY}.")


def _simulated_content(model: Model) -> dict[str, Any]:
    """Return a model as plain data, without names and without the measurement spans that only claims need."""
    return model_to_plain_data(replace(model, variant="", title="", run=replace(model.run, spans=())))
