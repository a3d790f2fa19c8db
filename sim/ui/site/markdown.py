"""Markdown as a tree of known elements. The page builds it from text nodes, so HTML in a lesson is never markup."""

import re
import warnings
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.rules_inline import StateInline
from markdown_it.token import Token
from markdown_it.tree import SyntaxTreeNode

from sim.core.errors import DsimError
from sim.ui.site.lesson_media import formula_element, image_element

FORMULA = re.compile(r"\$\$[^$`]+\$\$|(?<![\w$])\$(?!\s|\{\{)[^$`]+(?<![\s\\])\$(?![\w{])")
"""No space may follow the opening `$` or precede the closing one, so that prices stay text."""
MAX_NESTING = 40
"""The most elements inside each other. A list takes two levels: itself and its item."""
Prose = list[Any]
"""Texts, and elements with a `tag`, their `children`, and attributes such as `href`."""
Fill = Callable[..., str]
"""Returns the text to show for some adjacent text nodes."""


class MarkdownError(Exception):
    """A mistake in a block of Markdown."""

    def __init__(self, node: SyntaxTreeNode, text: str) -> None:
        while not node.map and node.parent:
            node = node.parent
        super().__init__(f"{node.map[0] + 1 if node.map else 1}: {text}")


def parse_blocks(text: str) -> list[SyntaxTreeNode]:
    """Parse a Markdown file. Raises: MarkdownError."""
    return _checked_tree(markdown_parser().parse(text)).children


def parse_inline(text: str, block: SyntaxTreeNode) -> SyntaxTreeNode:
    """Parse the text of a setting. Its mistakes are reported at the line of `block`. Raises: MarkdownError."""
    (token,) = markdown_parser().parseInline(text)
    token.map = list(block.map or ())
    return _checked_tree([token]).children[0]


def _checked_tree(tokens: Sequence[Token]) -> SyntaxTreeNode:
    """Return the tree of the tokens, unless it is too deep for the recursive code that builds and reads it."""
    pending = [(token, token.level, token) for token in reversed(tokens)]
    while pending:
        token, depth, block = pending.pop()
        if depth > MAX_NESTING:
            line = SyntaxTreeNode([Token("text", "", 0, map=block.map)]).children[0]
            raise MarkdownError(line, f"is nested more than {MAX_NESTING} deep; use fewer lists, quotes or emphases")
        for child in token.children or ():
            depth += child.nesting
            pending.append((child, depth + 1, block))
    return SyntaxTreeNode(tokens)


def markdown_parser(*, allows_html: bool = False) -> MarkdownIt:
    # The parser silently drops blocks beyond its own limit, so that limit must be higher than ours.
    parser = MarkdownIt("commonmark", {"html": allows_html, "maxNesting": MAX_NESTING + 2}).enable("table")
    parser.inline.ruler.before("escape", "formula", _parse_formula)
    return parser


def _parse_formula(state: StateInline, silent: bool) -> bool:
    if not (match := FORMULA.match(state.src, state.pos, state.posMax)):
        return False
    if not silent:
        state.push("formula", "", 0).content = match[0]
    state.pos = match.end()
    return True


def plain_text(node: SyntaxTreeNode) -> str:
    return "".join(" " if one.tag == "br" else one.content for one in node.walk() if one.token and not one.children)


def to_prose(nodes: Iterable[SyntaxTreeNode], fill: Fill, file: Path) -> Prose:
    """Convert nodes of the Markdown file `file`. Raises: MarkdownError."""
    prose: Prose = []
    for is_text, group in groupby(nodes, lambda node: node.type in ("text", "softbreak")):
        run = list(group)
        prose += [fill(*run)] if is_text else [element for node in run for element in _elements(node, fill, file)]
    return prose


def _elements(node: SyntaxTreeNode, fill: Fill, file: Path) -> Iterator[Any]:
    if node.type == "inline" or node.hidden:
        yield from to_prose(node.children, fill, file)
    elif node.type == "image":
        try:
            yield image_element(file.parent, str(node.attrs["src"]), plain_text(node))
        except DsimError as error:
            raise MarkdownError(node, str(error)) from None
    elif node.type == "formula":
        try:
            yield formula_element(node.content.strip("$"), is_display=node.content.startswith("$$"))
        except DsimError as error:  # the dollar signs may not have meant a formula
            warnings.warn(f"{file}:{MarkdownError(node, str(error))}; it is shown as text", stacklevel=1)
            yield fill(node)
    elif node.tag == "code":
        yield {"tag": "code" if node.type == "code_inline" else "pre", "children": [node.content]}
    elif node.type == "link":
        if not (href := str(node.attrs["href"])).lower().startswith(("https://", "http://")):
            raise MarkdownError(node, f"got a link to {href}; must start with https:// or http://")
        yield {"tag": "a", "href": href, "children": to_prose(node.children, fill, file)}
    else:
        yield {"tag": "h3" if node.type == "heading" else node.tag, "children": to_prose(node.children, fill, file)}
