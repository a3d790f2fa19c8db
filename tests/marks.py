"""Mark single cases of a test as slow, and find the quick tests. internals/tests.md describes the marks."""

from collections.abc import Collection
from functools import cache
from pathlib import Path

import pytest


def slow_for[Value](values: Collection[Value], slow_values: Collection[Value]) -> list[object]:
    """Return the values of one parameter, with the mark `slow` on those in `slow_values`."""
    _check_subset(slow_values, values)
    return [pytest.param(value, marks=pytest.mark.slow) if value in slow_values else value for value in values]


def slow_except[Value](values: Collection[Value], fast_values: Collection[Value]) -> list[object]:
    """Return the values of one parameter, with the mark `slow` on all but those in `fast_values`."""
    _check_subset(fast_values, values)
    return slow_for(values, [value for value in values if value not in fast_values])


def _check_subset[Value](chosen: Collection[Value], values: Collection[Value]) -> None:
    if unknown := [value for value in chosen if value not in values]:
        raise ValueError(f"{unknown} are not among the values of the parameter; rename or remove them")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """With `-m quick`, import only the test files that contain this mark, and only the `conftest.py` of their folders.

    Importing all test files would take most of a minute, and would need the `dev` extra.
    """
    if config.option.markexpr != "quick" or not collection_path.is_relative_to(config.rootpath):
        return None
    return None if collection_path in _quick_files_and_folders(config.rootpath) else True


@cache
def _quick_files_and_folders(root: Path) -> set[Path]:
    files = {file for file in root.glob("tests/**/test_*.py") if "mark.quick" in file.read_text("utf-8")}
    return files | {folder for file in files for folder in file.parents}
