"""A Jupyter notebook with its stored outputs, as a tree of known elements for a site. None of its code runs."""

import json
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from html import escape
from html.parser import HTMLParser
from pathlib import Path, PurePosixPath
from urllib.parse import quote, unquote

from sim.core.errors import DsimError
from sim.ui.page.serving.session import Line
from sim.ui.site.lesson_media import formula_element, image_element
from sim.ui.site.markdown import MAX_NESTING, Prose, markdown_parser

KEPT_TAGS = frozenset({
    "a", "b", "blockquote", "caption", "code", "details", "div", "em", "h1", "h2", "h3", "h4", "i", "li", "ol", "p",
    "pre", "strong", "sub", "summary", "sup", "table", "tbody", "td", "th", "thead", "tr", "ul",
})  # fmt: skip
KEPT_ATTRIBUTES = ("colspan", "rowspan", "start")
HIDDEN_TAGS = ("script", "style", "svg")
"""The elements that are dropped with their text. Any other unknown element leaves its text."""
TERMINAL_COLOUR = re.compile(r"\x1b\[[\d;]*m")


@dataclass(frozen=True, slots=True)
class Notebook:
    title: str
    text: Prose
    content: bytes
    """The file, for downloading."""


def notebook_address(name: str) -> str:
    return f"notebook.html?open={quote(name)}"


def read_notebook(file: Path, published: Collection[str]) -> Notebook:
    """Read a notebook. `published` has the names of those to which its links can lead. Raises: DsimError."""
    try:
        content = file.read_bytes()
        cells = json.loads(content)["cells"]
        text: Prose = []
        for cell in cells:
            for html in _cell_html(cell):
                reader = _HtmlReader(file.parent, published)
                reader.feed(html)
                reader.close()
                text += reader.prose
        markdown = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown")
    except OSError as error:
        raise DsimError(f"{file}: cannot be read: {error.strerror}") from None
    except AttributeError, KeyError, RecursionError, TypeError, ValueError:
        raise DsimError(f"{file}: is not a Jupyter notebook of format 4; open it in Jupyter, and save it") from None
    heading = re.search(r"(?m)^# +(.+)", markdown)
    return Notebook(heading[1].strip() if heading else file.stem, text, content)


def _cell_html(cell: Line) -> Iterator[str]:
    source = "".join(cell["source"])
    if cell["cell_type"] == "markdown":
        yield _markdown_html(source)
    elif cell["cell_type"] == "code" and source.strip():
        yield f"<pre><code>{escape(source)}</code></pre>"
        yield from map(_output_html, cell["outputs"])


def _markdown_html(text: str) -> str:
    parser = markdown_parser(allows_html=True)
    parser.add_render_rule("formula", lambda _, tokens, index, *__: f'<formula tex="{escape(tokens[index].content)}">')
    return str(parser.render(text))


def _output_html(output: Line) -> str:
    data = output.get("data") or {"text/plain": output.get("text") or "\n".join(output.get("traceback", ()))}
    for kind, encoding in ("image/png", ";base64"), ("image/jpeg", ";base64"), ("image/svg+xml", ""):
        if kind in data:
            address = f"data:{kind}{encoding},{quote(''.join(data[kind]).strip(), '/+=')}"
            return f'<img src="{address}" alt="The picture that the code above draws">'
    if "text/markdown" in data:
        return _markdown_html("".join(data["text/markdown"]))
    if "text/html" in data:
        return f"<div>{''.join(data['text/html'])}</div>"
    return f"<pre>{escape(TERMINAL_COLOUR.sub('', ''.join(data.get('text/plain', ''))))}</pre>"


class _HtmlReader(HTMLParser):
    """Collects the harmless elements and attributes of some HTML in `prose`."""

    def __init__(self, folder: Path, published: Collection[str]) -> None:
        super().__init__()
        self.prose: Prose = []
        self._folder, self._published = folder, published
        self._open: list[tuple[str, Prose]] = [("", self.prose)]

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given, siblings = {name: value or "" for name, value in attrs}, self._open[-1][1]
        if tag in HIDDEN_TAGS:
            self._open.append((tag, []))
        elif tag in ("br", "hr"):
            siblings.append({"tag": tag, "children": []})
        elif tag == "formula":
            siblings.append(_formula(given.get("tex", "")))
        elif tag == "img":
            siblings.append(self._image(given.get("src", ""), given.get("alt", "")))
        elif tag in KEPT_TAGS and len(self._open) < MAX_NESTING:
            element: Line = {name: given[name] for name in KEPT_ATTRIBUTES if name in given}
            element |= {"tag": tag, "children": []} | (self._link(given.get("href", "")) if tag == "a" else {})
            siblings.append(element)
            self._open.append((tag, element["children"]))

    def handle_endtag(self, tag: str) -> None:
        if depths := [depth for depth, (name, _) in enumerate(self._open) if name == tag]:
            del self._open[depths[-1] :]

    def handle_data(self, data: str) -> None:
        self._open[-1][1].append(data)

    def _link(self, address: str) -> Line:
        if address.lower().startswith(("https://", "http://")):
            return {"href": address}
        target = PurePosixPath(unquote(address.partition("#")[0]))
        is_published = target.suffix == ".ipynb" and target.stem in self._published
        return {"href": notebook_address(target.stem)} if is_published else {"tag": "span"}

    def _image(self, address: str, description: str) -> Line | str:
        if address.startswith("data:image/"):
            return {"tag": "img", "src": address, "alt": description, "children": []}
        with suppress(DsimError):
            return image_element(self._folder, address, description)
        return f"[A picture that only Jupyter shows: {description or address}]"


def _formula(source: str) -> Line:
    try:
        return formula_element(source.strip("$"), is_display=source.startswith("$$"))
    except DsimError:  # Jupyter knows more of TeX
        return {"tag": "code", "children": [source]}
