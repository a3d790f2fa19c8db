"""Where the course's files are: inside the package in a wheel, and beside it in a checkout."""

import re
from pathlib import Path

_PACKAGE = Path(__file__).resolve().parents[2]
_IS_SHIPPED = (_PACKAGE / "course").is_dir()
COURSE_FOLDER = (_PACKAGE if _IS_SHIPPED else _PACKAGE.parent) / "course"
NOTEBOOK_FOLDER = (COURSE_FOLDER if _IS_SHIPPED else _PACKAGE.parent) / "notebooks"


def exercise_name(file: Path) -> str:
    """Return the name of a course's challenge or lab: that of its file, without the number that orders the files."""
    return re.sub(r"^\d+-(?=.)", "", file.stem)


def exercise_files(folder: Path) -> list[Path]:
    return sorted(file for file in folder.glob("[!.]*") if file.suffix in (".yaml", ".yml"))
