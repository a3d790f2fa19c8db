"""The generated references are current, and name every command, flag and public Python name."""

import ast
import inspect
import re
from annotationlib import Format
from contextlib import suppress
from pkgutil import resolve_name

import pytest
from typer.main import get_group

import sim
from sim import build
from sim.ui.cli import app
from tests.tidy.sources import members_on_page
from tools.reference import DOCS, api, builder, generate
from tools.reference.markdown import from_docstring, table
from tools.reference.unlisted import unlisted_by_class, unlisted_members

ACCOUNT = "sim.accounting.account.Account"


def read(page: str) -> str:
    return (DOCS / page).read_text("utf-8")


def test_generated_pages_are_current() -> None:
    stale = [str(path.relative_to(DOCS.parent)) for path, text in generate().items() if path.read_text("utf-8") != text]
    assert not stale, f"{stale} are out of date; run make generated"


def test_ipython_can_show_each_documented_signature() -> None:
    """Otherwise, quote the annotation whose type only type checkers import."""
    found = [*(getattr(sim, name) for name in sim.__all__), *api.result_classes()]
    found += [*vars(sim.Results.plot.fget(object())).values(), *(getattr(build, name) for name in build.__all__)]
    for module, names in (api.PLUGIN_API | api.NOTEBOOK_API).items():
        found += [resolve_name(f"{module}:{name}") for name in names]
    for cls in [one for one in found if inspect.isclass(one) and one.__module__.startswith("sim.")]:
        found += [getattr(cls, name, None) for name in api.listed_members(cls)]
    signatures = []
    for one in filter(callable, found):
        with suppress(ValueError):  # an exception has no signature
            signatures.append(inspect.signature(one))
    assert len(signatures) > 500


def test_help_has_the_details_that_the_pages_leave_out() -> None:
    found = [*(getattr(sim, name) for name in sim.__all__), *api.result_classes()]
    found += [resolve_name(f"{module}:{name}") for module, names in api.PLUGIN_API.items() for name in names]
    members = [
        (cls, name, text)
        for cls in found
        if inspect.isclass(cls) and cls.__module__.startswith("sim.")
        for name, (node, text) in api.listed_members(cls).items()
        if isinstance(node, ast.FunctionDef) and "\n\n" in text
    ]
    assert len(members) > 80
    assert [(cls, name) for cls, name, text in members if text not in (inspect.getdoc(getattr(cls, name)) or "")] == []


def test_the_generated_builder_is_current() -> None:
    stale = [
        str(path.relative_to(DOCS.parent))
        for path, text in builder.modules().items()
        if path.read_text("utf-8") != text
    ]
    assert not stale, f"{stale} are out of date; run make generated"


def test_every_command_has_a_section_with_all_its_flags() -> None:
    sections = dict(re.findall(r"^## `dsim (\w+)`\n(.*?)(?=^## |\Z)", read("reference/commands.md"), re.M | re.S))
    commands = {name: command for name, command in get_group(app).commands.items() if not command.hidden}
    assert sections.keys() == commands.keys()
    for name, command in commands.items():
        visible = [parameter for parameter in command.params if not parameter.hidden]
        flags = {flag for parameter in visible for flag in parameter.opts if flag.startswith("-")}
        assert flags <= set(re.findall(r"`(-[\w-]+)", sections[name])), name


def test_every_public_name_is_described() -> None:
    page = read("reference/python/index.md")
    assert [name for name in sim.__all__ if f"`sim.{name}`" not in page] == []


@pytest.mark.parametrize("cls", api.result_classes(), ids=lambda cls: cls.__name__)
def test_every_public_member_of_a_result_is_described(cls: type) -> None:
    ours = [base for base in cls.__mro__ if base.__module__.startswith("sim.")]
    members = {name for base in ours for name in vars(base) if not name.startswith("_")}
    assert members - unlisted_members(cls) <= members_on_page("results.md", cls.__name__)


def test_every_unlisted_member_exists() -> None:
    stale = {cls: set(names) - api.public_members(cls).keys() for cls, names in unlisted_by_class().items()}
    assert not any(stale.values()), {cls.__name__: names for cls, names in stale.items() if names}


def test_no_member_that_the_guide_calls_on_the_cluster_or_an_account_is_unlisted() -> None:
    text = "".join(path.read_text("utf-8") for path in (*DOCS.glob("guide/*.md"), *DOCS.glob("extending/*.py")))
    for name, page, title in ("cluster", "results.md", "Cluster"), ("account", "plugins.md", ACCOUNT):
        used = set(re.findall(rf"\b{name}\.(\w+)\(", text)) - {"get_client"}  # of a Dask cluster
        assert used and used <= members_on_page(page, title)


def test_every_name_that_the_example_plugins_import_is_described() -> None:
    page = read("reference/python/plugins.md")
    statements = [node for path in DOCS.glob("extending/*.py") for node in ast.parse(path.read_text("utf-8")).body]
    imports = [node for node in statements if isinstance(node, ast.ImportFrom) and node.module.startswith("sim")]
    names = {f"{node.module}.{alias.name}" for node in imports for alias in node.names}
    assert names
    assert [name for name in sorted(names) if f"### `{name}`" not in page] == []


def test_the_page_of_the_builder_names_every_argument() -> None:
    sections = dict(re.findall(r"^- `([\w.]+)\((.*?)\)`", read("reference/python/builder.md"), re.M))
    functions = {name: getattr(sim.build, name) for name in sim.build.__all__}
    functions |= {f"System.{name}": getattr(sim.System, name) for name in dir(sim.System) if not name.startswith("_")}
    for title, function in functions.items():
        assert {*inspect.signature(function, annotation_format=Format.STRING).parameters} - {"self"} <= {
            *re.findall(r"\w+", sections[title])
        }, title


def test_docstring_sections_become_lists() -> None:
    text = "Run it.\n\nArgs:\n    a, b: less than\n        <limit>.\nRaises: `A<B>`."
    assert from_docstring(text) == "Run it.\n\n**Args:**\n\n- `a, b`: less than &lt;limit>.\n\n**Raises:** `A<B>`."


def test_a_union_type_does_not_split_a_table_cell() -> None:
    assert table(["type"], [["`int | None`"]]).endswith("| `int` \\| `None` |")
