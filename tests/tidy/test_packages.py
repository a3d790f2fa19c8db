"""The docstrings of packages describe their modules."""

import ast
import re
from pathlib import Path

import sim

SOURCES = Path(sim.__file__).parent


def undescribed_modules(package: Path) -> list[str]:
    """Return the modules that a docstring should name in backticks, but does not.

    That applies to the packages directly in `sim`, and to any other whose docstring has a list of modules. So a folder
    of policies or faults needs no list, and a new policy needs no entry.
    """
    docstring = ast.get_docstring(ast.parse((package / "__init__.py").read_text("utf-8"))) or ""
    if package.parent != SOURCES and "\n- `" not in docstring:
        return []
    modules = {file.stem for file in package.glob("*.py") if not file.stem.startswith("__")}
    modules |= {file.parent.name for file in package.glob("*/__init__.py")}
    return sorted(modules - set(re.findall(r"`(?:\w+\.)*(\w+)`", docstring)))


def test_each_package_describes_all_its_modules() -> None:
    packages = [file.parent for file in SOURCES.glob("*/**/__init__.py")]
    missing = {package.relative_to(SOURCES).as_posix(): undescribed_modules(package) for package in packages}
    assert len(missing) > 50 and {package: modules for package, modules in missing.items() if modules} == {}
