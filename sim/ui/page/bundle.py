"""Read the page's files, for an HTML file that works without a server. The scripts are built from `frontend/`."""

import re
from importlib.resources import files

WEB = files("sim.ui.page") / "web"
_SHEET = re.compile(r'<link rel="stylesheet" href="web/([\w-]+\.css)">')


def bundle_script(entry: str) -> str:
    """Return an entry point such as `report` with its dependencies, as the text of a `<script type="module">`."""
    return (WEB / f"{entry}.js").read_text("utf-8")


def bundle_style_sheets() -> str:
    """Return the page's style sheets in order, followed by those of the picture and of reports."""
    page = (WEB / "index.html").read_text("utf-8")
    return "".join((WEB / name).read_text("utf-8") for name in (*_SHEET.findall(page), "picture.css", "report.css"))


def html_body() -> str:
    """Return the HTML body with the placeholders for the page's components."""
    page = (WEB / "index.html").read_text("utf-8")
    return page.partition("<body>\n")[2].partition("</body>")[0]
