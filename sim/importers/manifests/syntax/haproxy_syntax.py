"""Parse HAProxy's configuration into sections, with its conditional blocks resolved.

Source: HAProxy's configuration manual, 2.6, sections 2.4 (conditional blocks) and 4 (proxies).
"""

import re
from collections.abc import Container, Iterable, Iterator

from sim.importers.manifests.syntax.nginx_syntax import Directive

_SECTION = re.compile(
    "global|defaults|frontend|backend|listen|resolvers|peers|userlist|cache|mailers|program|ring|http-errors"
    "|log-forward|fcgi-app"
)
_LINE = re.compile(r"\s*((?:no\s+)?(?:(?:timeout|option)\s+)?[a-z.][a-z0-9._-]*)(?!\S)([^#]*)")


def parse_sections(
    text: str, file: str, first_line: int, variables: Container[str], unread: dict[str, str]
) -> Iterator[Directive]:
    """Yield the sections of a file. A line's name is its keyword, such as `timeout server`.

    Args:
        variables: the names of the environment variables that are known to be set.
        unread: receives the keyword of each condition and of each line that a condition excludes, by its location.
    """
    lines = (
        Directive(" ".join(found[1].split()), found[2].replace('"', "").split(), f"{file}:{number}")
        for number, line in enumerate(text.removeprefix("\ufeff").splitlines(), first_line)
        if (found := _LINE.match(line))
    )
    block = list[Directive]()
    for item in _in_active_branches(lines, variables, unread):
        if _SECTION.fullmatch(item.name):
            block = item.block
            yield item
        else:
            block.append(item)


def _in_active_branches(
    lines: Iterable[Directive], variables: Container[str], unread: dict[str, str]
) -> Iterator[Directive]:
    """Yield the lines outside of `.if` blocks, and those of one branch of each block."""
    open_blocks: list[list[bool]] = []  # for each block, whether each of its branches so far is the one that applies
    for line in lines:
        if line.name == ".if":
            open_blocks.append([_is_met(line, variables)])
            unread[line.where] = "the condition of .if"
        elif line.name in (".elif", ".else") and open_blocks:
            open_blocks[-1].append(not any(open_blocks[-1]) and (line.name == ".else" or _is_met(line, variables)))
        elif line.name == ".endif" and open_blocks:
            open_blocks.pop()
        elif all(branches[-1] for branches in open_blocks):
            yield line
        else:
            unread[line.where] = line.name


def _is_met(line: Directive, variables: Container[str]) -> bool:
    """Return whether a condition is likely to hold. Those about HAProxy's version or its features are assumed to."""
    condition = "".join(line.arguments)
    predicate = condition.lstrip("!")
    if found := re.fullmatch(r"defined\((\w+)\)", predicate):
        holds = found[1] in variables
    elif found := re.fullmatch(r"str(n?)eq\(([^,()]*),([^,()]*)\)", predicate):
        holds = (found[2] == found[3]) != bool(found[1])
    else:
        holds = predicate not in ("", "0")
    return holds != condition.startswith("!")
