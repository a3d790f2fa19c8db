"""The notebooks and their solutions teach the documented interface."""

import ast
import re
from pathlib import Path

import nbformat
import pytest

from tests.ui.notebooks.figures import code_text, markdown_text
from tools.notebooks import FOLDER
from tools.reference import DOCS

pytestmark = pytest.mark.parametrize("path", sorted(FOLDER.glob("*.ipynb")), ids=lambda path: path.stem)
REMOVED = re.compile(r"\.(?:over_time|measured|estimates|with_extras|timeseries|scopes|gauges|blast_radius)\(")
BELOW_SELECT = {"summary", "flows", "scope", "runs"}
"""The members that give the figures of `select` under other names."""


def syntax_nodes(path: Path) -> list[ast.AST]:
    return list(ast.walk(ast.parse(code_text(nbformat.read(path, as_version=4)))))


def test_no_code_or_text_names_a_removed_method(path: Path) -> None:
    notebook = nbformat.read(path, as_version=4)
    assert REMOVED.findall(code_text(notebook) + markdown_text(notebook)) == []


def test_every_imported_name_is_in_the_python_reference(path: Path) -> None:
    reference = "".join(page.read_text("utf-8") for page in DOCS.glob("reference/python/*.md"))
    imports = [node for node in syntax_nodes(path) if isinstance(node, ast.ImportFrom)]
    names = {f"{node.module}.{alias.name}" for node in imports for alias in node.names}
    ours = {name.removeprefix("sim.build.") for name in names if name.startswith("sim.")}
    assert ours
    assert ours - set(re.findall(r"^(?:#+|-) `([\w.]+)", reference, re.MULTILINE)) == set()


def test_figures_come_from_select_and_no_private_member_is_used(path: Path) -> None:
    members = [node for node in syntax_nodes(path) if isinstance(node, ast.Attribute)]
    foreign = {node.attr for node in members if ast.unparse(node.value) not in ("self", "super()")}
    assert {name for name in foreign if re.match("_[^_]", name) or name in BELOW_SELECT} == set()
