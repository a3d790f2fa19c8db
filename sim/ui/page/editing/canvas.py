"""Apply the canvas's gestures to the scenario's text, and describe that text for drawing."""

import json
import re
from dataclasses import dataclass, replace
from hashlib import sha256
from typing import Any

from sim.core.encodings import encode_like
from sim.core.errors import DsimError, ScenarioErrors
from sim.core.plugins import loaded_plugins
from sim.core.words import listed
from sim.experiment.storage.folder import write_atomically
from sim.model.forms.named_files import restrict_files
from sim.scenario.editing.drafts import Design, Draft, Edit
from sim.scenario.editing.rewriting import LAYOUT
from sim.scenario.loader import Scenario, load_text, load_untrusted_text
from sim.scenario.sections.document import FILE_ONLY
from sim.scenario.variants.includes import read_document
from sim.scenario.variants.kinds import scenario_node
from sim.scenario.yaml.reader import parse_yaml_value, read_tree
from sim.scenario.yaml.tree import YamlMapping
from sim.ui.page.controls.injected_faults import state_overrides
from sim.ui.page.editing.link import MAX_BYTES, LinkContent
from sim.ui.page.editing.patch import read_bytes_and_text
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.editing.unfinished_picture import unfinished_picture

MOST_PROBLEMS = 20
CONDITIONS = ("run.load=", "failures.", "failures=")
"""The overrides that all variants get, because they are comparable only under the same load and faults."""
PLUGIN_LOADED = "Edited text may not use plugins, and this dsim has loaded one. Edit the file instead."


@dataclass(frozen=True, slots=True)
class Gesture:
    """One undo step of the canvas; `Gesture` in `protocol.ts` describes the fields."""

    edits: tuple[tuple[tuple[str | int, ...], Any, str | None], ...] = ()
    overrides: tuple[str, ...] = ()
    rename: tuple[str, ...] = ()
    shared: bool = True
    own: bool = False

    @classmethod
    def from_json(cls, given: Any) -> Gesture:
        """Raises: AttributeError, KeyError, TypeError or ValueError if the JSON is malformed."""
        edits = tuple((tuple(edit["path"]), edit.get("value"), edit.get("yaml")) for edit in given.get("edits", ()))
        for path, _, text in edits:
            is_path = path and isinstance(path[0], str) and all(isinstance(key, str | int) for key in path)
            if not is_path or not isinstance(text, str | None):
                raise ValueError("not an edit")
        overrides, rename = (tuple(map(str, given.get(key, ()))) for key in ("overrides", "rename"))
        if len(rename) not in (0, 3):
            raise ValueError("not a section with two names")
        return cls(edits, overrides, rename, bool(given.get("shared", True)), bool(given.get("own")))

    def apply(self, draft: Draft, reader: DraftReader, variant: str, *, shared: bool) -> tuple[Draft, list[str]]:
        """Return the changed draft, and the variants that a shared change has left out. Raises: DsimError."""
        if self.rename:
            return draft.renamed(*self.rename), []
        edits: list[Edit] = [(path, value if text is None else typed_value(text)) for path, value, text in self.edits]
        of_file = [edit for edit in edits if edit[0][0] in (*FILE_ONLY, LAYOUT)]
        if not self.overrides and of_file == edits:
            return draft.with_file_edits(of_file), []
        if self.overrides and len(draft.patches) > 1:
            designs = self._overridden(draft, reader, [variant, *(draft.patches if shared else ())])
        else:
            wanted = draft.design(variant, [edit for edit in edits if edit not in of_file], self.overrides)
            designs = draft.designs_like(variant, wanted) if shared else {variant: wanted}
        left_out = [name for name in draft.patches if shared and name not in designs]
        return draft.with_designs(designs).with_file_edits(of_file), left_out

    def _overridden(self, draft: Draft, reader: DraftReader, variants: list[str]) -> dict[str, Design]:
        """Return the variants with those overrides that the page simulates in each when they are sliders."""
        scenario, designs = reader.load(draft.text), {}
        sliders = dict(override.split("=", 1) for override in self.overrides)
        for variant in dict.fromkeys(variants):
            if fitting := state_overrides(scenario, {"variant": variant, "set": sliders, "acts": []}):
                designs[variant] = draft.design(variant, overrides=[f"{key}={fitting[key]}" for key in fitting])
        return designs

    def split(self) -> tuple[Gesture, Gesture]:
        """Return the changes of the load and the faults, which all variants get, and the rest. Edits are not split."""
        if self.edits and all(path[0] == "failures" for path, _, _ in self.edits):
            return self, Gesture()
        conditions = tuple(one for one in self.overrides if one.startswith(CONDITIONS))
        rest = tuple(one for one in self.overrides if one not in conditions)
        return Gesture(overrides=conditions), replace(self, overrides=rest)


def typed_value(text: str) -> Any:
    value, problems = parse_yaml_value(text, "The value", "form")
    if problems:
        raise DsimError(problems[0][1])
    return value


@dataclass(frozen=True)
class DraftReader:
    """Reads edited text. It is untrusted like a link, but may use the files and plugins that `origin` already uses."""

    file: LinkContent
    origin: Scenario | None = None

    def tree(self, text: str) -> YamlMapping:
        source = self.origin and self.origin.file
        if self.origin and source and self._includes(text) == self._includes(self.origin.text):
            return read_document(
                text, self.file.name, source.folder, is_foreign=source.is_foreign, readable=source.readable
            ).tree
        return read_document(text, self.file.name, None, is_foreign=True).tree

    def _includes(self, text: str) -> list[Any]:
        entries = read_tree(text, self.file.name)[0].items()
        return [value for key, value in entries if scenario_node().canonical_key(key) == "include"]

    def load(self, text: str) -> Scenario:
        """Raises: DsimError."""
        if len(text.encode()) > MAX_BYTES:
            raise DsimError(f"The text has more than {MAX_BYTES:,} bytes. Edit the file instead.")
        if self.origin and self.origin.file and not self.origin.file.is_foreign:
            self.tree(text)  # refuses other includes
            with restrict_files(self.origin.named_files):
                return load_text(text, self.file.name, self.file.changes, folder=self.origin.file.folder)
        if loaded_plugins():
            raise DsimError(PLUGIN_LOADED)
        return load_untrusted_text(text, self.file.name, self.file.changes)

    def check(self, text: str) -> dict[str, Any]:
        """Return a text's `problems` and, if there are none, the `file` to simulate."""
        try:
            return _runnable(self.load(text))
        except UnicodeError:
            messages = ["The text contains a character that is not valid Unicode."]
        except DsimError as error:
            messages = error.messages if isinstance(error, ScenarioErrors) else [str(error)]
        return {"problems": [self._locate(message) for message in messages[:MOST_PROBLEMS]]}

    def _locate(self, message: str) -> dict[str, Any]:
        found = re.match(rf"{re.escape(self.file.name)}:(\d+)(?::\d+)?: ", message)
        return {"line": int(found[1]), "text": message[found.end() :]} if found else {"line": None, "text": message}


def _runnable(scenario: Scenario) -> dict[str, Any]:
    needs_files = bool(loaded_plugins() or scenario.named_files)
    return {"problems": [], "file": LinkContent.from_scenario(scenario).to_dict(), "needs_files": needs_files}


def draw(scenario: Scenario, file: LinkContent | None, variant: str, gesture: Gesture) -> dict[str, Any]:
    """Return the text after a gesture, with its variants and errors. Without `file`, describe `scenario` itself.

    Raises: DsimError if the gesture is not possible.
    """
    if file is None:
        reader = DraftReader(LinkContent.from_scenario(scenario), scenario)
        return _describe(Draft(scenario.text, reader.tree)) | _runnable(scenario)
    reader = DraftReader(file, scenario if gesture.own else None)
    draft, checked, left_out = Draft(file.text, reader.tree), None, set[str]()
    conditions, rest = gesture.split()
    for part, shared in ((rest, gesture.shared), (conditions, True)):
        if part.edits or part.overrides or part.rename:
            draft, checked, unchanged = _apply(part, draft, reader, variant, shared=shared, may_stay=part is conditions)
            left_out.update(unchanged)
    checked = checked or reader.check(draft.text)
    described = _describe(draft) | checked
    if names := [name for name in draft.patches if name in left_out] if left_out else []:
        described["remark"] = f"This does not apply to {listed(names)}, so only the other variants were changed."
    elif not rest.shared and any(path[0] == "failures" for path, _, _ in rest.edits) and len(draft.patches) > 1:
        described["remark"] = f"This changed the faults of {variant} alone, so the variants now meet different faults."
    if checked["problems"] and "content" in described:
        designs = dict(described["content"]["variants"])
        if picture := unfinished_picture(designs.get(variant) or next(iter(designs.values()), {})):
            described["machines"] = picture.to_dict()
    return described


def _apply(
    gesture: Gesture, before: Draft, reader: DraftReader, variant: str, *, shared: bool, may_stay: bool
) -> tuple[Draft, dict[str, Any], list[str]]:
    """Return the changed draft, its check, and the variants left out. A shared change that is valid only in the
    selected variant is refused, unless it `may_stay` there, as the crash of an instance that only this one has."""
    if not shared or len(before.patches) == 1:
        draft, _ = gesture.apply(before, reader, variant, shared=shared)
        return draft, reader.check(draft.text), []
    try:
        draft, left_out = gesture.apply(before, reader, variant, shared=True)
        checked = reader.check(draft.text)
        if not checked["problems"] or reader.check(before.text)["problems"]:  # an unfinished drawing takes any change
            return draft, checked, left_out
        reason = checked["problems"][0]["text"]
    except DsimError as error:
        reason = str(error)
    alone, checked_alone, _ = _apply(gesture, before, reader, variant, shared=False, may_stay=may_stay)
    if checked_alone["problems"] or may_stay:
        return alone, checked_alone, [name for name in before.patches if name != variant]
    raise DsimError(f"this does not fit all variants; choose “Edit this variant” to change only {variant}. {reason}")


def drawing_of(scenario: Scenario) -> Any:
    """Return the variants and positions that a report draws. It reads no included file again."""
    file = LinkContent.from_scenario(scenario)
    return _describe(Draft(file.text, DraftReader(file).tree)).get("content")


def _describe(draft: Draft) -> dict[str, Any]:
    try:
        common = {key: draft.tree[key] for key in FILE_ONLY if key in draft.tree}
        if LAYOUT in draft.text:
            common[LAYOUT] = draft.written().get(LAYOUT)
        content = {"common": common, "variants": [[name, draft.merged(name)] for name in draft.patches]}
    except DsimError, UnicodeError:  # reported among the problems
        return {"text": draft.text}
    constants = {"Infinity": ".inf", "-Infinity": "-.inf", "NaN": ".nan"}
    return {"text": draft.text, "content": json.loads(json.dumps(content), parse_constant=constants.get)}


def file_version(path: str, text: str) -> dict[str, str]:
    """Return a `FileVersion` of `protocol.ts`."""
    return {"path": path, "text": text, "stamp": sha256(json.dumps([path, text]).encode()).hexdigest()}


def save_text(opened: WatchedFile, text: str, stamp: str) -> dict[str, Any]:
    """Replace the file if it is still the version `stamp`. Return whether it was, and the version that it is now.

    Raises: DsimError if the text is invalid, or the file cannot be read or written.
    """
    problems = DraftReader(LinkContent.from_scenario(opened.scenario), opened.scenario).check(text)["problems"]
    data, present = read_bytes_and_text(opened.path)
    if (on_disk := file_version(opened.name, present))["stamp"] != stamp:
        return {"is_saved": False, "on_disk": on_disk}
    if problems:
        raise DsimError(f"The file would be invalid. {problems[0]['text']}")
    write_atomically(opened.path, encode_like(data, text))
    return {"is_saved": True, "on_disk": file_version(opened.name, text)}
