"""The inputs of the documented examples are found outside a checkout."""

from pathlib import Path

import pytest

from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources

TRACES = "scenarios/traces/shop.jsonl.zst"


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_a_missing_path_below_scenarios_is_the_bundled_one() -> None:
    assert read_sources([TRACES]).traces == [Path(__file__).parents[3] / TRACES]


def test_the_users_own_file_comes_first() -> None:
    Path("scenarios/django").mkdir(parents=True)
    with pytest.raises(DsimError, match=r"scenarios[/\\]django"):
        read_sources(["scenarios/django"])


@pytest.mark.parametrize("path", ["scenarios", "scenarios/missing", "scenarios/../scenarios/django", "django"])
def test_other_missing_paths_are_errors(path: str) -> None:
    with pytest.raises(DsimError, match="there is no such file"):
        read_sources([path])
