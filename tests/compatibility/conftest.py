"""These tests use old names on purpose. Everywhere else, their warnings are errors."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterator

import pytest

import sim
from sim.core.moved import current_path


@pytest.fixture(autouse=True)
def allow_old_names() -> None:
    warnings.filterwarnings("ignore", ".*the old name still works", DeprecationWarning)


@pytest.fixture(autouse=True, scope="module")
def forget_old_paths_afterwards() -> Iterator[None]:
    """An old path warns only when it is first imported."""
    yield
    for path in [path for path in sys.modules if path.startswith("sim.") and current_path(path) != path]:
        del sys.modules[path]
        vars(sim).pop(path.removeprefix("sim."), None)
