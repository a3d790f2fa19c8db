"""The modules of a release, and the names that it exported or that its documents and notebooks used.

`exports.txt` has those of both releases, one per line: `module` or `module name`. To renew it:

    python -m tests.compatibility.exports CHECKOUT_OF_40521cba CHECKOUT_OF_6d931c04 > tests/compatibility/exports.txt
"""

from __future__ import annotations

import ast
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

IMPORT = re.compile(r"from (sim[\w.]*) import (\([^)]*\)|[\w, ]+)")
DOTTED = re.compile(r"(?<![\w./])sim(?:\.\w+)+")


def exports(checkout: Path) -> Iterator[str]:
    """Yield the lines of one release."""
    modules = {}
    for file in (checkout / "sim").rglob("*.py"):
        module = ".".join(file.relative_to(checkout).with_suffix("").parts).removesuffix(".__init__")
        if "templates" not in file.parts and module != "sim.__main__":
            modules[module] = file
    for module, file in modules.items():
        yield module
        yield from (f"{module} {name}" for name in _declared(file))
    for text in _documents(checkout):
        for module, names in IMPORT.findall(text):
            yield from (f"{module} {name.split()[0]}" for name in names.strip("()").split(",") if name.strip())
        for dotted in DOTTED.findall(text):
            module, name = dotted, ""
            while module not in modules:
                module, _, name = module.rpartition(".")
            yield f"{module} {name}".strip()


def _declared(file: Path) -> list[str]:
    """Return the module's `__all__`."""
    for node in ast.parse(file.read_text("utf-8")).body:
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "__all__":
            return list(ast.literal_eval(node.value))
    return []


def _documents(checkout: Path) -> Iterator[str]:
    for file in (checkout / "README.md", *(checkout / "docs").rglob("*.md"), *(checkout / "notebooks").rglob("*.py")):
        yield file.read_text("utf-8")
    for file in (checkout / "notebooks").rglob("*.ipynb"):
        yield from ("".join(cell["source"]) for cell in json.loads(file.read_text("utf-8"))["cells"])


if __name__ == "__main__":
    print(*sorted({line for checkout in sys.argv[1:] for line in exports(Path(checkout))}), sep="\n")
