"""`__lazy_modules__` only saves time. Python 3.14, on which a site runs, ignores it and imports everything at once."""

import ast
import subprocess
import sys
from collections.abc import Iterable

from sim.ui.site.runtime import UNUSED_PARTS_OF_DSIM
from tests.tidy.sources import modules, tree_of

EXTRAS = ("anywidget", "distributed", "fastapi", "httpx", "IPython", "ipywidgets", "lupa", "mcp", "wasmtime")
NOT_ON_A_SITE = (
    "cloudpickle", "llvmlite", "loky", "matplotlib", "msgspec", "numba", "pandas", "pyarrow", "SALib", "scipy",
    "starlette", "typer", "uvicorn", "sim.importers", "sim.ui.cli",
)  # fmt: skip


def lazy_declarations() -> dict[str, ast.expr]:
    """Return the value of `__lazy_modules__` in each module that has one."""
    return {
        name: node.value
        for name, path in modules().items()
        if "__lazy_modules__" in path.read_text("utf-8")
        for node in tree_of(path).body
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "__lazy_modules__"
    }


def import_eagerly(names: Iterable[str], missing: Iterable[str]) -> str:
    """Import modules as Python 3.14 does, in a new process that lacks the packages `missing`. Return its errors."""
    code = (
        "import sys\n"
        "if sys.version_info >= (3, 15): sys.set_lazy_imports_filter(lambda importer, *_: importer[:4] != 'sim.')\n"
        f"sys.modules.update(dict.fromkeys({list(missing)}))\n"
        f"for name in {list(names)}: __import__(name)\n"
    )
    return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=300).stderr


def test_each_lazy_module_is_imported_by_its_file() -> None:
    for name, value in lazy_declarations().items():
        if isinstance(value, ast.List):
            imported = {node.module for node in tree_of(modules()[name]).body if isinstance(node, ast.ImportFrom)}
            assert set(ast.literal_eval(value)) <= imported, name
        else:
            assert name.startswith("sim.ui.cli."), f"{name} must list its lazy modules"


def test_a_site_can_import_all_lazy_modules_at_once() -> None:
    unused = tuple(f"sim.{part.replace('/', '.')}" for part in UNUSED_PARTS_OF_DSIM)
    shipped = [name for name in lazy_declarations() if not name.startswith(unused)]
    assert import_eagerly(["sim.ui.site.worker", *shipped], EXTRAS + NOT_ON_A_SITE) == ""


def test_the_commands_need_no_extra_without_lazy_imports() -> None:
    assert import_eagerly([name for name in lazy_declarations() if name.startswith("sim.ui.cli.")], EXTRAS) == ""


def test_the_check_detects_a_lazy_import_of_a_missing_library() -> None:
    assert "matplotlib" in import_eagerly(["sim.ui.cli.options"], ["matplotlib"])
