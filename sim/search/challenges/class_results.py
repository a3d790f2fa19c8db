"""Grade a folder of solutions, and write the grades as a CSV file that is safe to open in a spreadsheet."""

import csv
import io
import os
import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.tables.csv_text import BEFORE_FORMULA
from sim.experiment.display import NotebookDisplay
from sim.experiment.running.jobs import Workers
from sim.experiment.storage.folder import write_atomically
from sim.experiment.storage.tables import make_data_frame
from sim.scenario.links import MARK
from sim.scenario.yaml.files import SUFFIXES, read_scenario
from sim.search.challenges.definition import ChallengeDefinition
from sim.search.challenges.grading import Grade, grade_text
from sim.search.challenges.lab_grading import grade_in_subprocess
from sim.search.challenges.links import LINK_SUFFIXES, read_solution

if TYPE_CHECKING:
    import pandas as pd

MAX_CELL_CHARACTERS = 1000
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff]")
_FORMULA_START = re.compile(f"(^|[,;]){BEFORE_FORMULA}")


@dataclass(frozen=True, repr=False)
class ClassResults(NotebookDisplay):
    """The grades of all files in a folder, in the order of their paths."""

    grades: tuple[Grade, ...]

    def __repr__(self) -> str:
        return f"<ClassResults: {self.sentences[0]}>"

    @property
    def sentences(self) -> list[str]:
        """Return how many solutions passed, failed and were rejected."""
        counts = Counter(grade.status for grade in self.grades)
        return [
            f"{counts['passed']} of {len(self.grades)} solutions passed; {counts['failed']} failed, and "
            f"{counts['rejected']} could not be graded (--seed {self.grades[0].seed})"
        ]

    def grade_rows(self) -> list[dict[str, Any]]:
        """Return the rows of `to_frame` as plain data."""
        return [
            {"submission": grade.submission, "challenge": grade.challenge, "status": grade.status}
            | {"tests_passed": len(grade.tests) - len(grade.failed_tests), "tests": len(grade.tests)}
            | {"seed": grade.seed, "reason": "" if grade.is_passed else grade.sentences[0]}
            for grade in self.grades
        ]

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per solution, with its `status`, its passed tests and the `reason` for a failure."""
        return make_data_frame(self.grade_rows())

    def save_csv(self, path: str | Path) -> None:
        """Write the rows of `to_frame` as CSV in UTF-8. No cell can be read as a formula. Raises: DsimError."""
        rows, stream = self.grade_rows(), io.StringIO()
        writer = csv.writer(stream, quoting=csv.QUOTE_NONNUMERIC)
        writer.writerow(rows[0])
        writer.writerows(
            [escape_cell(cell) if isinstance(cell, str) else cell for cell in row.values()] for row in rows
        )
        write_atomically(Path(path), stream.getvalue().encode("utf-8-sig"))


def escape_cell(text: str) -> str:
    """Return a text on one line, with an apostrophe before anything that a spreadsheet could read as a formula.

    That includes text after a comma or a semicolon, where a spreadsheet with another separator begins a new cell.
    """
    return _FORMULA_START.sub(r"\1'", _CONTROL.sub(" ", text)[:MAX_CELL_CHARACTERS])


def grade_submissions(
    challenge: ChallengeDefinition, folder: Path, seed: int, workers: Workers, progress: Callable[[str], None]
) -> ClassResults:
    """Grade every file in a folder and its subfolders. For a lab, this runs their code.

    Raises: DsimError if there is no file.
    """
    if not (paths := sorted(_submitted_files(folder))):
        raise DsimError(f"{folder}: has no files; give the folder with the solutions")
    grades = []
    for number, path in enumerate(paths, 1):
        name = path.relative_to(folder).as_posix()

        def report(text: str, number: int = number) -> None:
            progress(f"{number} of {len(paths)}: {text}")

        try:
            text = _read_submitted_file(path, is_code=bool(challenge.code))
            if challenge.code:
                report(f"grading {name}")
                grades.append(grade_in_subprocess(challenge, text, name, seed))
            else:
                grades.append(grade_text(challenge, text, name, seed, workers, report))
        except DsimError as error:
            grades.append(Grade(challenge.name, name, seed, problems=(str(error),)))
        except Exception as error:  # one solution must not cost the whole class its grades
            problem = f"{name}: dsim failed on this solution ({type(error).__name__}); grade it alone for the details"
            grades.append(Grade(challenge.name, name, seed, problems=(problem,)))
    return ClassResults(tuple(grades))


def _submitted_files(folder: Path) -> Iterator[Path]:
    """Yield all files and links except hidden and CSV files, so that no solution is skipped silently."""

    def raise_error(error: OSError) -> None:
        raise error

    for parent, folders, files in os.walk(folder, onerror=raise_error):
        folders[:] = [name for name in folders if not name.startswith(".")]
        links = [name for name in folders if Path(parent, name).is_symlink()]
        yield from (
            Path(parent, name) for name in (*files, *links) if not name.startswith(".") and not name.endswith(".csv")
        )


def _read_submitted_file(path: Path, *, is_code: bool) -> str:
    if path.is_symlink():
        raise ScenarioErrors([f"{path.name}: is a symbolic link, which could lead to any file; submit the file itself"])
    if path.suffix.lower() in LINK_SUFFIXES and MARK in read_scenario(path):
        return read_solution(path)
    kind, suffixes = ("Python code", (".py",)) if is_code else ("a scenario", SUFFIXES)
    if path.suffix.lower() not in suffixes:
        raise ScenarioErrors([f"{path.name}: is not {kind}; its name must end in {' or '.join(suffixes)}"])
    return read_scenario(path)
