"""Stream the rows of a load test, and account for those that are left out."""

from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

import msgspec
import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.stage import Stage

Text = str | Iterable[str]
"""The text of a file, whole or in chunks of whole lines."""
MAX_DAMAGED_SHARE = 0.05
"""Share of unreadable rows above which a test is rejected, because the remaining rows would understate its load."""


class NoRowsError(DsimError):
    """A table has only its header."""


def text_chunks(text: Text) -> Iterator[str]:
    return iter([text] if isinstance(text, str) else text)


def with_notes(stages: list[Stage], *notes: str) -> list[Stage]:
    """Return the stages with further notes on the first one."""
    return [*(replace(first, notes=(*first.notes, *notes)) for first in stages[:1]), *stages[1:]]


class DroppedRows(Counter[str]):
    """The number of rows that a reader left out, by reason."""

    def report(self, stages: list[Stage], source: str) -> list[Stage]:
        """Return the stages with a note for each reason."""
        notes = (
            f"Left out: {count:,} row{'' if count == 1 else 's'} of {source} ({reason})."
            for reason, count in self.items()
            if count
        )
        return with_notes(stages, *notes)


def read_runs(runs: Sequence[Callable[[str], Stage]], source: str) -> list[Stage]:
    """Return a stage for each run in a file. Each function gets the name of its run.

    A run that failed or was cut short is left out with a note. Raises: its error, if no run is left.
    """
    stages, errors = list[Stage](), dict[int, Exception]()
    for number, read in enumerate(runs, 1):
        try:
            stages.append(read(f"{source}, run {number}" if len(runs) > 1 else source))
        except (DsimError, KeyError) as error:
            errors[number] = error
    if not errors:
        return stages
    if not stages:
        raise errors[1]
    return with_notes(
        stages,
        f"Left out: {len(errors):,} of {len(runs):,} runs of {source}, first run {min(errors):,} (cut short, or too "
        "few responses). If the server was overloaded there, the fit does not know it.",
    )


def parse_lines(text: Text, parse: Callable[[str], Sequence[float]], width: int, dropped: DroppedRows) -> np.ndarray:
    """Return the numbers of all lines, with shape (rows, width). Raises: DsimError if many lines are damaged.

    `parse` returns nothing for a valid line without a sample, and raises ValueError for a damaged one.
    """
    values, number, damaged, first_damaged = array("d"), 0, 0, 0
    for chunk in filter(None, text_chunks(text)):
        for line in chunk.removesuffix("\n").split("\n"):
            number += 1
            try:
                values.extend(parse(line))
            except ValueError, DsimError, msgspec.DecodeError:
                if line.strip():
                    damaged, first_damaged = damaged + 1, first_damaged or number
    if damaged > max(MAX_DAMAGED_SHARE * number, 2):
        raise DsimError(
            f"{damaged:,} of {number:,} lines are unreadable, first line {first_damaged:,}, so the others would "
            "understate the load; give the file as the tool wrote it"
        )
    dropped[f"unreadable, first line {first_damaged:,}"] += damaged
    return np.frombuffer(values).reshape(-1, width)


def unsent_notes(count: int, source: str) -> list[str]:
    """Return a note on the requests that the tester dropped, which its own error rate omits."""
    note = f"The tester dropped about {count:,} of the requests in {source}. They were never sent, but count as errors."
    return [note] if count else []
