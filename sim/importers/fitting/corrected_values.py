"""Write the scenario keys that the user corrected into a fitted scenario."""

import re
from collections.abc import Sequence
from contextlib import suppress

from sim.core.errors import DsimError
from sim.importers.fitting.inputs.corrections import Correction, reject
from sim.scenario import Scenario, load_text
from sim.scenario.editing.editing import Edit, edited_scenario
from sim.scenario.editing.overrides import as_assignments
from sim.scenario.variants.unknowns import key_path
from sim.scenario.yaml.layout import root_span


def correct_values(scenario: Scenario, corrections: Sequence[Correction], warnings: list[str]) -> Scenario:
    """Apply corrections together, since one may need another; if that fails, one by one. Raises: DsimError."""
    with suppress(DsimError):
        return _with_values(scenario, corrections) if corrections else scenario
    for correction in corrections:
        try:
            scenario = _with_values(scenario, [correction])
        except DsimError as error:
            reject(correction, str(error).removeprefix("--set "), warnings)
    return scenario


def _with_values(scenario: Scenario, corrections: Sequence[Correction]) -> Scenario:
    """Set the values, mark them as configured, and remove the unknowns that they settle."""
    assert scenario.file
    given = [f"{one.service}={one.target}" for one in corrections]
    assignments = as_assignments(scenario.file.document.tree, scenario.baseline, given)
    changes = {".".join(key_path(key)): value for key, value in assignments.items()}
    edits: list[Edit] = [
        ((section, old), None)
        for section in ("unknowns", "origins")
        for old in scenario.file.document.tree.get(section, ())
        for key in changes
        if f"{old}.".startswith(f"{key}.") or (section == "unknowns" and key.startswith(f"{old}."))
    ]
    origin = {"basis": "configured", "source": "a correction"}
    edits += [(("origins", key), origin) for key, value in changes.items() if value != "null"]
    text = edited_scenario(scenario, scenario.baseline, changes, edits)[0].text
    for key in changes:
        text = _with_comment(text, key)
    return load_text(text, scenario.file.name, folder=scenario.file.folder, tries_play=False)


def _with_comment(text: str, key: str) -> str:
    """Replace the comment on a key's line, which gave the evidence for the old value."""
    node = root_span(text)
    for part in key_path(key):
        if part not in node.entries:
            return text
        node = node.entries[part]
    return text[: node.end] + re.sub(r"( +#.*)?\n", "  # corrected\n", text[node.end :], count=1)
