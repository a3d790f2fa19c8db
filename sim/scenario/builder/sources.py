"""The documents from which a `System` starts: a loaded scenario, a graph, or another document with changes."""

import os
import re
import warnings
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.paths import portable_path
from sim.model.forms.scalar import IncludedText, to_inline_yaml
from sim.scenario.loader import Scenario, apply_evidence_overrides
from sim.scenario.sections.document import EVIDENCE, FILE_ONLY
from sim.scenario.variants.dropped_keys import dropped_key_notes
from sim.scenario.variants.patch import apply_override, apply_variant, read_overrides, read_variants
from sim.scenario.yaml.python_values import document_text, plain_value
from sim.scenario.yaml.reader import parse_yaml_value, read_tree
from sim.scenario.yaml.tree import SourceMark, YamlMapping, copy_tree, without_keys


def editable_document(scenario: Scenario) -> tuple[dict[str, Any], Path]:
    """Return a scenario's keys with its overrides applied, and the folder of its data files."""
    source = scenario.file
    if source is None or scenario.derived or source.is_foreign:
        raise DsimError(f"{scenario.name}: a derived or untrusted scenario cannot be edited; load its file")
    evidence, changes, _ = apply_evidence_overrides(source.document.tree, read_overrides(scenario.overrides))
    tree = copy_tree(without_keys(source.document.tree, *EVIDENCE))
    for change in changes:
        expected = _variant_trees(tree)
        for target in (tree, *expected.values()):
            apply_override(target, change[0], copy_tree(change[1]), change[2])
        for variant, found in _variant_trees(tree).items():
            if variant in scenario.variants and found != expected[variant]:
                advice = "load the scenario without it, and call set(…)"
                raise DsimError(f"{change[0]}: this override conflicts with the variant {variant}; {advice}")
    folder = (source.folder or Path()).absolute()
    document = _relative_to(folder, {**tree, **evidence})
    if len(document.get("variants", ())) > len(scenario.variants):  # as in `Scenario.changed`, the claims are dropped
        document = {key: value for key, value in document.items() if key not in ("baseline", "expect")}
        document["variants"] = {name: document["variants"][name] for name in scenario.variants}
    return document, folder


def _variant_trees(tree: YamlMapping) -> dict[str, YamlMapping]:
    base = without_keys(tree, *FILE_ONLY)
    return {name: apply_variant(base, patch)[0] for name, patch in read_variants(tree)[0].items()}


def _relative_to(folder: Path, value: Any) -> Any:
    """Return plain data in which the data files of included scenarios are named relative to `folder`."""
    if isinstance(value, dict):
        return {key: _relative_to(folder, item) for key, item in value.items()}
    if isinstance(value, list):
        return [_relative_to(folder, item) for item in value]
    if not isinstance(value, IncludedText):
        return value
    before, name, after = found.groups() if (found := re.fullmatch(r"(\w+\()(.*)(\))", value)) else ("", value, "")
    file = value.folder / name.strip()
    return before + portable_path(file, folder) + after if "." in name and os.path.isfile(file) else str(value)


def with_changes(document: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of a document with new values at dotted keys. Raises: ScenarioErrors."""
    tree, _ = read_tree(document_text(document), "system")
    for key, given in changes.items():
        path = tuple(key.split("."))
        value, _ = parse_yaml_value(to_inline_yaml(plain_value(given, *path)), key, "set", path)
        if problems := apply_override(tree, key, value, SourceMark(path, 1, "set")):
            raise ScenarioErrors([f"{key}: {text}" for _, text in problems])
        for note in dropped_key_notes({"": problems.dropped}, ""):
            warnings.warn(f"{note.what}. {note.advice}.", stacklevel=3)
    return dict(plain_value(tree))


def graph_document(graph: Any) -> dict[str, Any]:
    """Return the services of a directed graph, or the network of an undirected one."""
    if not hasattr(graph, "is_directed"):
        raise DsimError(f"graph: got {type(graph).__name__}; must be a networkx graph")
    if not graph.is_directed():
        return {"network": {"topology": plain_value(graph, "graph")}}
    services = {}
    for node, attributes in graph.nodes(data=True):
        keys = dict(attributes)
        if calls := [{"call": str(callee), **policy} for _, callee, policy in graph.out_edges(node, data=True)]:
            work = [{key: keys.pop(key)} for key in ("cpu", "io", "fail") if key in keys]
            keys["steps"] = [*work, *keys.get("steps", ()), *calls]
        services[str(node)] = keys
    return {"services": plain_value(services, "services")}
