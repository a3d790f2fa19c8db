"""Names of measurements are parsed in only one place."""

import ast
import re

import pytest

from tests.tidy.sources import all_nodes, modules, name_of, tree_of

READERS = (
    "sim.scenario.analysis",
    "sim.answer",
    "sim.search",
    "sim.model.checks",
    "sim.engine",
    "sim.experiment",
    "sim.ui",
)
"""Folders that deal with results. Others read what people wrote, or what other programs did."""
CUTS = {"partition", "rpartition", "split", "rsplit", "endswith", "removeprefix"}
JOINTS = {".", "-", "→", " → ", " (", ")", " in ", "source:", "stopped "}
NO_NAMES = re.compile(r"key|__module__")
"""Keys of scenarios and modules of Python have dots too."""


def cuts_in(tree: ast.AST) -> list[str]:
    """Where a name is cut at one of its joints, or a line of the journal is read by position."""
    found = []
    for node in all_nodes(tree):
        match node:
            case ast.Call(ast.Attribute(text, method), [ast.Constant(joint), *_]) if method in CUTS and joint in JOINTS:
                found += [] if NO_NAMES.search(ast.unparse(text)) else [ast.unparse(node)]
            case ast.Subscript(ast.Name("line"), ast.Constant(int())):
                found.append(ast.unparse(node))
    return found


def test_no_other_code_splits_measurement_names() -> None:
    files = [path for module, path in modules().items() if module.startswith(READERS) and "linting" not in module]
    hits = [f"{name_of(path)}: {cut}" for path in files for cut in cuts_in(tree_of(path))]
    assert not hits, "\n".join([*hits, "Read names with sim.core.names, and lines by the fields of Line."])


@pytest.mark.parametrize("code", ["scope.name.partition('.')", "call.split(' → ')", "who.endswith(')')", "line[4]"])
def test_the_check_detects_name_splitting(code: str) -> None:
    assert cuts_in(ast.parse(code)) == [code]
