"""The page as one script and one style sheet, for a file that opens without a server.

The browser's modules stay as they are: each becomes a function that returns what it exports.
"""

from __future__ import annotations

import re
from importlib.resources import files

WEB = files("sim.ui.page") / "web"
_IMPORT = re.compile(r'^import \{([^}]*)\} from "\./([\w-]+)\.js";$', re.MULTILINE)
_EXPORT = re.compile(r"^export ((?:async )?function\*?|const|class) (\w+)", re.MULTILINE)
_SHEET = re.compile(r'<link rel="stylesheet" href="web/([\w-]+\.css)">')


def script(entry: str) -> str:
    """All that a module needs, as text for one `<script type="module">`."""
    written: dict[str, str] = {}

    def write(name: str) -> None:
        if name in written:
            return
        source = (WEB / f"{name}.js").read_text("utf-8")
        for _, needed in _IMPORT.findall(source):
            write(needed)
        exported = ", ".join(found for _, found in _EXPORT.findall(source))
        body = _EXPORT.sub(r"\1 \2", _IMPORT.sub(_taken, source))
        written[name] = f"const ${name} = (() => {{\n{body}\nreturn {{ {exported} }};\n}})();\n"

    write(entry)
    return "".join(written.values())


def _taken(found: re.Match[str]) -> str:
    names = found[1].strip().replace(" as ", ": ")
    return f"const {{ {names} }} = ${found[2]};"


def sheets() -> str:
    """The style sheets of the page, in its order, and that of reports."""
    page = (WEB / "index.html").read_text("utf-8")
    return "".join((WEB / name).read_text("utf-8") for name in (*_SHEET.findall(page), "report.css"))


def body() -> str:
    """The places of the page's parts."""
    page = (WEB / "index.html").read_text("utf-8")
    return page.partition("<body>\n")[2].partition("</body>")[0]
