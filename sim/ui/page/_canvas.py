"""Apply the canvas's gestures to the scenario's text, and describe that text for drawing."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.plugins import loaded_plugins
from sim.experiment._storage.folder import write_atomically
from sim.model.forms.named_files import restrict_files
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario._editing.drafts import Draft, Edit
from sim.scenario._editing.rewriting import LAYOUT
from sim.scenario._sections.document import FILE_ONLY
from sim.scenario._variants.includes import read_document
from sim.scenario._variants.kinds import scenario_node
from sim.scenario._variants.patch import value_at_dotted_key
from sim.scenario._yaml.reader import parse_yaml_value, read_tree
from sim.scenario._yaml.tree import YamlMapping
from sim.scenario.loader import Scenario, load_text, load_untrusted_text
from sim.ui.page._unfinished_picture import unfinished_picture
from sim.ui.page.injected_faults import state_overrides
from sim.ui.page.link import MAX_BYTES, LinkContent
from sim.ui.page.patch import _read_unchanged_file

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

    def apply(self, draft: Draft, variant: str, *, shared: bool) -> Draft:
        if self.rename:
            return draft.renamed(*self.rename)
        edits: list[Edit] = [(path, value if text is None else _typed_value(text)) for path, value, text in self.edits]
        return draft.edited(variant, edits, self.overrides, shared=shared)


def _typed_value(text: str) -> Any:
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
                text, self.file.name, source.folder, is_foreign=source.is_foreign, readable=source._readable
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

    A shared change that would make another variant invalid is written into the selected variant alone.
    """
    if file is None:
        reader = DraftReader(LinkContent.from_scenario(scenario), scenario)
        return _describe(Draft(scenario.text, reader.tree)) | _runnable(scenario)
    reader = DraftReader(file, scenario if gesture.own else None)
    before = Draft(file.text, reader.tree)
    conditions = () if gesture.shared else tuple(one for one in gesture.overrides if one.startswith(CONDITIONS))
    draft = gesture.apply(before.edited(variant, [], conditions, shared=True), variant, shared=gesture.shared)
    checked = reader.check(draft.text)
    if checked["problems"] and (gesture.shared or conditions) and draft is not before and len(before.patches) > 1:
        alone = gesture.apply(before, variant, shared=False)
        if alone.text != draft.text and not (again := reader.check(alone.text))["problems"]:
            draft, checked = alone, again | {"is_confined": True}
    described = _describe(draft) | checked
    if checked["problems"] and "content" in described:
        designs = dict(described["content"]["variants"])
        if picture := unfinished_picture(designs.get(variant) or next(iter(designs.values()), {})):
            described["machines"] = picture.to_dict()
    return described


def with_inherited_sliders(scenario: Scenario, state: dict[str, Any]) -> dict[str, Any]:
    """Return the state of a variant beside the `edited` one, with the values that Keep changes would give it."""
    variant, edited = state["variant"], state["edited"]
    changes = state_overrides(scenario, {"variant": edited["variant"], "set": state["set"], "acts": []})
    overrides = tuple(f"{key}={value}" for key, value in changes.items())
    file = LinkContent.from_scenario(scenario)
    kept = draw(scenario, file, edited["variant"], Gesture(overrides=overrides, shared=edited["shared"], own=True))
    before, after = (
        Draft(text, DraftReader(file, scenario).tree).merged(variant) for text in (file.text, kept["text"])
    )
    inherited = {
        key: to_inline_yaml(value)
        for key in changes
        if (value := value_at_dotted_key(after, key)) != value_at_dotted_key(before, key)
    }
    return {"variant": variant, "set": inherited, "acts": state["acts"]}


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


def save_text(scenario: Scenario, text: str, file_id: str) -> None:
    """Replace the scenario's file, if it is still the version `file_id` and the text is valid. Raises: DsimError."""
    file = LinkContent.from_scenario(scenario)
    if file.to_dict()["id"] != file_id:
        raise DsimError("Nothing was saved: another program has changed the file. Download your version instead.")
    if problems := DraftReader(file, scenario).check(text)["problems"]:
        raise DsimError(f"Nothing was saved, since the file would be invalid. {problems[0]['text']}")
    path, byte_order_mark, _ = _read_unchanged_file(scenario)
    write_atomically(path, byte_order_mark + text.encode())
