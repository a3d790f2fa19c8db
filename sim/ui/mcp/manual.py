"""Search the manual by keywords, with BM25 ranking over passages."""

import math
import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

import sim

PASSAGE_CHARACTERS = 1500
K1, B = 1.2, 0.75
HEADING_WEIGHT = 3


class Passage(NamedTuple):
    page: str
    heading: str
    text: str


def search(query: str, limit: int) -> list[Passage]:
    """Return up to `limit` passages that contain a word of the query, the best first."""
    index, scores = _index(), dict[Passage, float]()
    mean_length = sum(terms.total() for terms in index.values()) / len(index)
    for term in _terms(query):
        matches = {passage: terms for passage, terms in index.items() if term in terms}
        rarity = math.log(1.0 + (len(index) - len(matches) + 0.5) / (len(matches) + 0.5))
        for passage, terms in matches.items():
            damping = K1 * (1.0 - B + B * terms.total() / mean_length)
            scores[passage] = scores.get(passage, 0.0) + rarity * terms[term] / (terms[term] + damping)
    return sorted(scores, key=lambda passage: -scores[passage])[:limit]


def _terms(text: str) -> Counter[str]:
    return Counter(re.sub("ies$", "y", word).removesuffix("s") for word in re.findall(r"[a-z0-9]+", text.lower()))


@cache
def _index() -> dict[Passage, Counter[str]]:
    """Return the terms of each passage. An installed package has the pages in `manual`, a checkout in `docs`."""
    package = Path(sim.__file__).parent
    folder = package / "manual" if (package / "manual").is_dir() else package.parent / "docs"
    pages = {file.relative_to(folder).as_posix(): file for file in sorted(folder.rglob("*.md"))}
    return {
        passage: _terms(" ".join([page, passage.text, *[passage.heading] * HEADING_WEIGHT]))
        for page, file in pages.items()
        if not page.startswith("reference/python/")  # a client cannot call Python
        for passage in _passages(page, file.read_text("utf-8"))
    }


def _passages(page: str, markdown: str) -> Iterator[Passage]:
    """Split a page at its headings, and long sections between paragraphs or table rows. Code blocks stay whole."""
    heading, text, is_code = "", "", False
    for line in [*re.sub(r"<!--.*?-->", "", markdown).splitlines(), "#"]:
        is_heading = line.startswith("#") and not is_code
        if is_heading or (len(text) > PASSAGE_CHARACTERS and not is_code and line[:1] in ("", "|", "-")):
            if text.strip():
                yield Passage(page, heading, text.strip())
            text = ""
        if is_heading:
            heading = line.lstrip("# ")
        else:
            text += f"{line}\n"
        is_code ^= line.startswith(("```", "~~~"))
