"""The combinations that dsim refuses.

`python -m tests.validation.pairs.refusals` finds them, renews their list, and records the rows that cover all others.
"""

import json
from collections import defaultdict
from collections.abc import Iterator

from tests.validation.pairs.checks import refusal, shrink
from tests.validation.pairs.covering import all_pairs, covering_rows, is_allowed, record_rows
from tests.validation.pairs.features import FEATURES, FOLDER, Row, completed, dimension_of, format_row, parse_row

FILE = FOLDER / "refused.json"
"""Each error, with the smallest sets of features that cause it. `make reference` turns it into the manual's table."""


def read_refusals() -> dict[Row, str]:
    listed = json.loads(FILE.read_text("utf-8"))
    return {parse_row(text): error for error, texts in listed.items() for text in texts}


def write_refusals(refused: dict[Row, str]) -> None:
    listed = defaultdict(list)
    for text, error in sorted((format_row(row), error) for row, error in refused.items()):
        listed[error].append(text)
    FILE.write_text(json.dumps(listed, indent=1, ensure_ascii=False) + "\n", "utf-8")


def siblings(row: Row) -> Iterator[Row]:
    for old in sorted(row):
        yield from (row - {old} | {new} for new in FEATURES if dimension_of(new) == dimension_of(old))


def find_refusals(refused: dict[Row, str]) -> bool:
    """Load all rows, add the causes of their refusals, and return whether there were any."""
    known = len(refused)
    for row in filter(refusal, covering_rows(refused)):
        for similar in siblings(shrink(row, refusal)):
            if is_allowed(similar, refused) and (error := refusal(similar)):
                refused[completed(similar)] = error
    return len(refused) > known


if __name__ == "__main__":
    found = {row: error for row in read_refusals() if row <= set(FEATURES) and (error := refusal(row))}
    while find_refusals(found):
        write_refusals(found)
    write_refusals(found)
    record_rows(list(covering_rows(found)))
    allowed = [is_allowed(pair, found) for pair in all_pairs()]
    print(f"{len(FEATURES)} features, {len(allowed)} pairs, {allowed.count(False)} refused")
