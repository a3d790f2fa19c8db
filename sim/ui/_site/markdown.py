"""Markdown as a tree of known elements. The page builds it from text nodes, so HTML in a lesson is never markup."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import groupby
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

Prose = list[Any]
"""Texts, and elements with a `tag`, their `children`, and for a link its `href`."""
Fill = Callable[..., str]
"""Returns the text to show for some adjacent text nodes."""


class MarkdownError(Exception):
    """A mistake in a block of Markdown."""

    def __init__(self, node: SyntaxTreeNode, text: str) -> None:
        while not node.map and node.parent:
            node = node.parent
        super().__init__(f"{node.map[0] + 1 if node.map else 1}: {text}")


def parse_blocks(text: str) -> list[SyntaxTreeNode]:
    return SyntaxTreeNode(MarkdownIt("commonmark", {"html": False}).enable("table").parse(text)).children


def plain_text(node: SyntaxTreeNode) -> str:
    return "".join(" " if one.tag == "br" else one.content for one in node.walk() if one.token and not one.children)


def to_prose(nodes: Iterable[SyntaxTreeNode], fill: Fill) -> Prose:
    """Convert nodes. Raises: MarkdownError."""
    prose: Prose = []
    for is_text, group in groupby(nodes, lambda node: node.type in ("text", "softbreak")):
        run = list(group)
        prose += [fill(*run)] if is_text else [element for node in run for element in _elements(node, fill)]
    return prose


def _elements(node: SyntaxTreeNode, fill: Fill) -> Iterator[Any]:
    if node.type == "inline" or node.hidden:
        yield from to_prose(node.children, fill)
    elif node.type == "image":
        raise MarkdownError(node, "a lesson cannot show an image; link to it instead")
    elif node.tag == "code":
        yield {"tag": "code" if node.type == "code_inline" else "pre", "children": [node.content]}
    elif node.type == "link":
        if not (href := str(node.attrs["href"])).lower().startswith(("https://", "http://")):
            raise MarkdownError(node, f"got a link to {href}; must start with https:// or http://")
        yield {"tag": "a", "href": href, "children": to_prose(node.children, fill)}
    else:
        yield {"tag": "h3" if node.type == "heading" else node.tag, "children": to_prose(node.children, fill)}
