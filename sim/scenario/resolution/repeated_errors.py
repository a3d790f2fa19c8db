"""Report a mistake once if many links or vertices of a graph have it, as those of a generated graph do."""

import re
from collections.abc import Hashable, Iterable

from sim.scenario.findings import Finding, path_without_variant_prefix

GRAPH = ("network", "topology", "graph")
NOUNS = {"links": "link", "vertices": "vertex"}
_NUMBER = re.compile(r"\d+(?:\.\d+)?(?:e[-+]?\d+)?")
_GIVEN = re.compile(r"^got [^;]*(?=; must )")


def without_repeats(findings: Iterable[Finding]) -> list[Finding]:
    """Keep the first of the errors that differ only in their link or vertex and in the given value."""
    groups: dict[Hashable, list[Finding]] = {}
    for finding in findings:
        groups.setdefault(_mistake(finding), []).append(finding)
    return [_with_count(first, len(others)) for first, *others in groups.values()]


def _mistake(finding: Finding) -> Hashable:
    mark, path = finding.mark, path_without_variant_prefix(finding.mark)
    if path[:3] != GRAPH or len(path) < 5 or path[3] not in NOUNS:
        return finding
    text, _, variants = finding.text.partition(" (in variant")
    section = mark.path[: len(mark.path) - len(path) + 4]
    return mark.origin, mark.file, section, path[5:], _NUMBER.sub("", _GIVEN.sub("", text)), variants


def _with_count(finding: Finding, others: int) -> Finding:
    if not others:
        return finding
    section = str(path_without_variant_prefix(finding.mark)[3])
    rest = f"1 more {NOUNS[section]} has" if others == 1 else f"{others:,} more {section} have"
    return Finding(finding.mark, f"{finding.text} ({rest} the same mistake)")
