"""Challenges and their solutions as links to a site that `dsim site` wrote."""

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError
from sim.scenario.editing.editing import parse_value, set_value_in_text
from sim.scenario.editing.overrides import as_assignments
from sim.scenario.links import DAMAGED, MARK, pack_link, unpack_link
from sim.scenario.yaml.files import SUFFIXES, read_scenario
from sim.scenario.yaml.reader import read_tree
from sim.search.challenges.definition import bundled_files

LINK_SUFFIXES = (".txt", ".url", ".webloc", ".html", ".htm")
"""The kinds of file in a folder of solutions that are searched for a link."""
MAX_CHANGES = 50
FILE_MARK = "#file="


def challenge_link(given: str, name: str, site: str) -> str:
    """Return a link that carries a challenge of the catalog or of a file. Raises: DsimError."""
    if not re.fullmatch(r"https?://[^\s/?#]+\S*", site):
        raise DsimError("share: add the address of a site that dsim site wrote, such as https://example.org/dsim/")
    file = {"name": f"{name}.yaml", "text": read_scenario(bundled_files().get(given, given)), "changes": []}
    folder = re.sub(r"(/(index|play)\.html|/)?([?#].*)?$", "", site, count=1)
    return f"{folder}/play.html{FILE_MARK}{pack_link({'file': file})}"


def is_link(given: object) -> bool:
    return isinstance(given, str) and (MARK in given or given.startswith(("http://", "https://")))


def read_solution(given: str | Path) -> str:
    """Return the text of a solution, given its file, its link, or a file with its link. Raises: DsimError."""
    if is_link(given):
        return _solution_in_link(str(given))
    text = read_scenario(given)
    return _solution_in_link(text) if MARK in text and Path(given).suffix.lower() not in (*SUFFIXES, ".py") else text


def _solution_in_link(text: str) -> str:
    """Return the solution in a text's link. The link's copy of the challenge is ignored: a student could change it."""
    links = re.findall(rf"{MARK}([\w\s-]*)", text, re.ASCII)
    if not links:
        raise DsimError(f"This link holds no solution: it lacks {MARK}. Use the link that the page shows with a grade.")
    packed = "".join(links[0].split())  # mail programs wrap lines; words after the end of the data do no harm
    link = unpack_link(packed[:-1] if len(packed) % 4 == 1 else packed)
    try:
        return solution_with_state(link["file"]["text"].encode().decode(), link["file"]["changes"], link["state"])
    except AttributeError, KeyError, RecursionError, TypeError, UnicodeError:
        raise DsimError(DAMAGED) from None


def solution_with_state(text: str, overrides: Iterable[str], state: Mapping[str, Any]) -> str:
    """Write the page's selected variant and moved sliders into a scenario's text. Raises: DsimError.

    The load and the injected faults are experiments, and no part of the design.
    """
    changes = {key: value for key, _, value in (override.partition("=") for override in overrides)} | state["set"]
    if len(changes) > MAX_CHANGES:
        raise DsimError(f"The solution moves {len(changes)} sliders; at most {MAX_CHANGES} are allowed.")
    if not changes and state["variant"] == "":  # the text is the whole solution, and may be the code of a lab
        return text
    tree, variant = read_tree(text, "solution")[0], state["variant"]
    variants = tree.get("variants") or {}
    if variant in variants and variant != tree.get("baseline", next(iter(variants))):
        text = set_value_in_text(text, ["baseline"], variant)
    for key, value in as_assignments(tree, variant, changes).items():
        if (path := key.split("."))[0] != "run":
            in_variant = ["variants", variant, *path]
            text = set_value_in_text(text, in_variant if _has_path(tree, in_variant) else path, parse_value(value))
    return text


def _has_path(tree: Any, path: list[str]) -> bool:
    if isinstance(tree, list):
        tree = {str(index): item for index, item in enumerate(tree)}
    return not path or (isinstance(tree, Mapping) and path[0] in tree and _has_path(tree[path[0]], path[1:]))
