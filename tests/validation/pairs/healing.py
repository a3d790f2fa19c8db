"""Whether a system heals after its faults: by comparison with its own run without them, or as an expected failure."""

from collections.abc import Callable, Collection
from functools import cache
from typing import NamedTuple

import yaml

from tests.validation.pairs.features import FOLDER, Row, parse_row

FILE = FOLDER / "expected_failures.yaml"
NEVER_HEALS, FAILS_WITHOUT_FAULTS = "never heals", "fails without faults"
"""The sections of that file."""
HEALED_SHARE = 0.8
"""Of about 40 requests. A third of the instances or one shard failing is below it; `fail` twice over is far above."""
DURATIONS = "40s", "100s", "300s"
"""The longer ones are for systems that have not healed yet. Eureka needs up to 4 minutes to forget an instance."""
FinalShare = Callable[[str, bool], float]
"""Returns the share of the last requests that succeed, for a duration of the run, with or without the faults."""


class FailureGroup(NamedTuple):
    """The rows that fail for one reason. `remedy` is a merge patch with which the `smallest` such row works."""

    section: str
    smallest: Row
    remedy: dict[str, object]
    rows: list[Row]


def failure_groups() -> list[FailureGroup]:
    return [
        FailureGroup(section, parse_row(entry["smallest"]), entry["remedy"], list(map(parse_row, entry["rows"])))
        for section, entries in yaml.safe_load(FILE.read_text("utf-8")).items()
        for entry in entries
    ]


@cache
def expected_failures() -> dict[Row, set[str]]:
    """Return the listed rows, each with the sections that list it."""
    sections: dict[Row, set[str]] = {}
    for group in failure_groups():
        for row in group.rows:
            sections.setdefault(row, set()).add(group.section)
    return sections


def check_healing(final_share: FinalShare, expected: Collection[str], *, is_recorded: bool) -> None:
    """Check that a row does about as well as without its faults, and that its `expected` failures still occur.

    The comparison alone would accept a bug that also breaks the run without faults. So a recorded row must work in
    that run too, unless it is listed.
    """
    if FAILS_WITHOUT_FAULTS in expected:
        works = final_share(DURATIONS[0], False) >= HEALED_SHARE
        assert not works, f"healing: the row now works without faults; remove it from {FILE.name}"
    least_normal = HEALED_SHARE if is_recorded and FAILS_WITHOUT_FAULTS not in expected else 0.0

    def has_healed(duration: str) -> bool:
        if (share := final_share(duration, True)) >= HEALED_SHARE:
            return True  # no run without faults can ask for more
        normal = final_share(duration, False)
        return normal >= least_normal and share >= HEALED_SHARE * normal

    if NEVER_HEALS in expected:
        assert not any(map(has_healed, DURATIONS)), f"healing: the row now heals; remove it from {FILE.name}"
    else:
        assert any(map(has_healed, DURATIONS)), (
            f"healing: {final_share(DURATIONS[-1], True):.0%} of the last requests succeed, and "
            f"{final_share(DURATIONS[-1], False):.0%} without faults; if the design is the cause, see {FILE.name}"
        )
