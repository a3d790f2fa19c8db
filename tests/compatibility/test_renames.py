"""Old keys in scenario files are read like the new ones, reported, and rewritten on request."""

from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from sim.core.errors import DsimError, ScenarioErrors
from sim.scenario import load, load_text, schema
from sim.scenario.notes import raise_notes_as_errors
from sim.scenario.variants.renames import RENAMES, upgrade_key_names
from sim.ui.cli import app
from tests.scenario.files.texts import data_of
from tests.ui.cli.command import CachingRunner

OLD = """\
# My shop.
scenario: shop   # é 😀
services: {api: {cpu: 1ms}}
stores: {locks: {etcd: {}}}
"checks" : &all [raft]  # checks: all of them
traffic:
    users: {to: api, arrivals: poisson(10/s)}
variants: {one: {}, other: {checks: *all}}
"""
NEW = OLD.replace('"checks"', '"invariants"').replace("{checks:", "{invariants:")
NOTE = "checks is called invariants now; dsim upgrade shop.yaml writes it."


def test_an_old_name_is_read_like_the_new_one_and_reported_once() -> None:
    old, new = (load_text(text, "shop.yaml") for text in (OLD, NEW))
    assert old.models == new.models
    assert {model.checks for model in old.models.values()} == {("raft",)}
    assert list(map(str, old.notes)) == [NOTE, *map(str, new.notes)]


def test_an_old_name_is_not_an_error_with_strict() -> None:
    raise_notes_as_errors(note for note in load_text(OLD, "shop.yaml").notes if str(note) == NOTE)


def test_included_files_and_options_may_have_old_names(tmp_path: Path) -> None:
    (tmp_path / "part.yaml").write_text(OLD)
    (tmp_path / "shop.yaml").write_text("scenario: shop\ninclude: part.yaml\n")
    assert f"dsim upgrade {tmp_path / 'part.yaml'} writes it" in str(load(tmp_path / "shop.yaml").notes[0])
    changed = load_text(NEW, "shop.yaml", ["checks=[views]"])
    assert changed.models["one"].checks == ("views",)


def test_errors_below_an_old_name_report_their_line() -> None:
    with pytest.raises(ScenarioErrors, match=r"shop.yaml:5: invariants\[0\]: got ruft"):
        load_text(OLD.replace("[raft]", "[ruft]"), "shop.yaml")
    with pytest.raises(ScenarioErrors, match="unknown key checks"):
        load_text(OLD + "invariants: [raft]\n", "shop.yaml")


def test_a_nested_key_can_have_an_old_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(RENAMES, ("services", "*", "processor"), "cpu")
    for text in (OLD, OLD.replace("variants: {one: {}", "variants: {one: {services: {api: {processor: 1ms}}}")):
        old = load_text(text.replace("{cpu:", "{processor:"), "shop.yaml", ["services.api.processor=2ms"])
        assert old.models == load_text(NEW, "shop.yaml", ["services.api.cpu=2ms"]).models


def test_the_schema_has_old_names() -> None:
    check = Draft202012Validator(schema())
    assert not list(check.iter_errors(data_of(OLD)))


@pytest.mark.parametrize("end", ["\n", "\r\n"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
def test_upgrade_changes_only_the_names(tmp_path: Path, end: str, encoding: str) -> None:
    file, fine = tmp_path / "shop.yaml", tmp_path / "fine.yaml"
    old, new = (text.replace("\n", end).encode(encoding) for text in (OLD, NEW))
    file.write_bytes(old)
    fine.write_bytes(new)
    untouched = fine.stat().st_mtime_ns

    def upgrade(*arguments: str) -> tuple[int, str]:
        result = CachingRunner().invoke(app, ["upgrade", str(file), str(fine), *arguments])
        return result.exit_code, result.output

    status, told = upgrade("--check")
    assert (status, file.read_bytes()) == (1, old)
    assert f"{file}:5: checks is called invariants now\n{file}:8: checks" in told
    assert upgrade()[0] == 0
    assert (file.read_bytes(), fine.read_bytes()) == (new, new)
    assert fine.stat().st_mtime_ns == untouched
    assert upgrade("--check") == (0, "2 files: up to date.\n")


def test_upgrade_leaves_unrelated_keys_of_the_same_name() -> None:
    fenced = f"```yaml\n{OLD}```\n".replace("{api: {cpu: 1ms}}", "{api: {cpu: 1ms}, checks: {cpu: 1ms}}")
    text, told = upgrade_key_names(fenced, "shop.yaml")
    assert text == fenced.replace('"checks"', '"invariants"').replace("other: {checks", "other: {invariants")
    assert len(told) == 2
    with pytest.raises(DsimError, match="checks is called invariants now; write it by hand"):
        upgrade_key_names("scenario: s\nvariants: {a: {services: {checks: {cpu: 2ms}}, checks: [raft]}}", "shop.yaml")


def test_upgrade_writes_nothing_where_a_file_is_none(tmp_path: Path) -> None:
    (tmp_path / "shop.yaml").write_text(OLD)
    (tmp_path / "other.yaml").write_text("[")
    result = CachingRunner().invoke(app, ["upgrade", str(tmp_path / "shop.yaml"), str(tmp_path / "other.yaml")])
    assert result.exit_code == 2
    assert "nothing was written" in result.output
    assert (tmp_path / "shop.yaml").read_text("utf-8") == OLD
