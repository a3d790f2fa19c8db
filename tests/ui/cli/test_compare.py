"""Output of `dsim compare`: tables, verdicts, plots and exit status."""

import json
import re
from pathlib import Path

import pytest
from typer.testing import Result

from tests.ui.cli.command import Command

PAIR = """\
scenario: pair
title: One worker or two?
question: How much faster is the second one?
run: {duration: 21s, warmup: 1s, replications: 6}
services:
  api: {concurrency: {threads: {workers: 1}}, cpu: exponential(4ms)}
traffic:
  users: {to: api, arrivals: poisson(200/s)}
variants:
  one: {}
  two: {services: {api: {concurrency: {threads: {workers: 2}}}}}
  slow: {services: {api: {cpu: exponential(4.5ms)}}}
"""
FILES = {"pair.yaml": PAIR}
dsim = Command("compare")
PICTURES = ["answer.png", "time.png", "latency.png", "differences.png", "overview.png"]
PICTURES += [f"system-{variant}.png" for variant in ("one", "two", "slow")]
"""In the order in which they are told."""


@pytest.fixture(scope="module")
def stored(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Result]:
    """A folder with pair.yaml and its results, and what the command said."""
    folder = tmp_path_factory.mktemp("compare")
    (folder / "pair.yaml").write_text(PAIR)
    return folder, dsim(str(folder / "pair.yaml"), "--out", str(folder / "out"))


def row_of(text: str, *words: str) -> str:
    return next(line for line in text.splitlines() if all(word in line for word in words))


def test_variants_side_by_side_then_verdicts(stored: tuple[Path, Result]) -> None:
    _, result = stored
    assert result.exit_code == 0, result.output
    verdicts, _, values = result.stdout.partition(" throughput  ")
    assert verdicts.startswith("One worker or two? ") and "6 runs of 21 s" in verdicts.splitlines()[0]
    assert "Compared with one:" in verdicts
    assert row_of(verdicts, "better", "two", " falls from ") and row_of(values, "p99 ", "better")
    assert values.splitlines()[0].count("/s") == 3
    assert result.stdout.splitlines()[-1].startswith("--full shows more")


def test_plots_are_saved_with_the_results(stored: tuple[Path, Result]) -> None:
    folder, result = stored
    assert sorted(path.name for path in (folder / "out" / "plots").iterdir()) == sorted(PICTURES)
    assert all((folder / "out" / "plots" / name).read_bytes().startswith(b"\x89PNG") for name in PICTURES)
    plots = folder / "out" / "plots"
    assert f"Results are in {folder / 'out'}.\n" in result.stdout
    assert f"Plots: {', '.join(str(plots / name) for name in PICTURES)}.\n" in result.stdout


def test_results_are_compared_without_running_again(
    stored: tuple[Path, Result], monkeypatch: pytest.MonkeyPatch
) -> None:
    folder, fresh = stored
    monkeypatch.setattr("sim.engine.simulate", None)
    again = dsim(str(folder / "out"))
    assert again.exit_code == 0, again.output
    assert again.stdout.splitlines() == [line for line in fresh.stdout.splitlines() if not line.startswith("Plots:")]


def test_another_baseline_and_chosen_variants(stored: tuple[Path, Result]) -> None:
    out = str(stored[0] / "out")
    text = dsim(out, "--baseline", "two", "--variant", "slow").stdout
    assert "Compared with two" in text
    assert not re.search(r"\bone\b", text)
    assert row_of(text, "worse", "slow", "rises") and row_of(text, "  p99  ", "worse")


@pytest.mark.slow
def test_the_margin_decides_what_is_equal(stored: tuple[Path, Result]) -> None:
    out = str(stored[0] / "out")
    assert row_of(dsim(out, "--variant", "two").stdout, "better", "two", "p99")
    assert row_of(dsim(out, "--variant", "two", "--margin", "99%").stdout, "equal", "two", "no relevant difference")


@pytest.mark.slow
@pytest.mark.usefixtures("unrendered_pictures")
def test_the_document_holds_every_difference(stored: tuple[Path, Result]) -> None:
    out = stored[0] / "out"
    text = dsim(str(out), "--json", "--plots", "pics").stdout
    document = json.loads(text, parse_constant=lambda name: pytest.fail(f"{name} is not JSON"))
    comparison = document["comparison"]
    assert (comparison["baseline"], comparison["replications"]) == ("one", 6)
    metrics = set(document["variants"]["one"]["sources"]["users"])
    assert {(d["variant"], d["metric"]) for d in comparison["differences"]} == {
        (v, m) for v in ("two", "slow") for m in metrics
    }
    p99 = next(d for d in comparison["differences"] if (d["variant"], d["metric"]) == ("two", "latency_p99_s"))
    assert p99["primary"]
    assert p99["verdict"] == "differs"
    assert p99["difference"]["low"] < p99["difference"]["value"] < p99["difference"]["high"] < 0
    assert p99["difference"]["value"] == pytest.approx(p99["other"]["value"] - p99["base"]["value"])
    assert p99["unpaired"]["low"] < p99["unpaired"]["high"]
    assert any(verdict["meaning"] == "better" and "p99" in verdict["text"] for verdict in comparison["verdicts"])
    assert document["pictures"] == [f"pics/{name}" for name in PICTURES]


@pytest.mark.slow
def test_existing_plots_are_replaced(stored: tuple[Path, Result], tmp_path: Path) -> None:
    (tmp_path / "pics").mkdir()
    (tmp_path / "pics" / "latency.png").write_text("old")
    assert dsim(str(stored[0] / "out"), "--plots", "pics", "--quiet").exit_code == 0
    assert (tmp_path / "pics" / "latency.png").read_bytes().startswith(b"\x89PNG")
    assert sorted(path.name for path in (tmp_path / "pics").iterdir()) == sorted(PICTURES)


def test_a_variant_that_stopped_at_a_limit(tmp_path: Path) -> None:
    text = PAIR.replace("run: {", "run: {max_in_flight: 300, ").replace("4.5ms", "40ms")
    (tmp_path / "overload.yaml").write_text(text, "utf-8")
    result = dsim("overload.yaml", "--variant", "slow")
    assert result.exit_code == 3, result.output
    assert re.search(r"Stopped in \d of \d runs, at ", result.stdout)


def test_a_single_variant_cannot_be_compared(tmp_path: Path) -> None:
    (tmp_path / "single.yaml").write_text(PAIR.partition("variants:")[0])
    assert dsim.refused("single.yaml").startswith(
        "single.yaml: has one variant, baseline, and a comparison needs two; add"
    )
    assert "variants: {before: {}" in dsim.refused("single.yaml")


def test_unknown_variant_names_are_rejected() -> None:
    assert dsim.refused("pair.yaml", "--variant", "tow").startswith("--variant: got the unknown variant tow")
    assert "did you mean two" in dsim.refused("pair.yaml", "--baseline", "tow")
    assert dsim.refused("pair.yaml", "--variant", "one") == (
        "--variant one: is the baseline itself; name another one to compare with it: two, slow"
    )


@pytest.mark.parametrize("margin", ["0.05", "five", "-1%", "100%"])
def test_invalid_margins_are_rejected(margin: str) -> None:
    assert dsim.refused("pair.yaml", "--margin", margin).startswith(f"--margin: got {margin}")


def test_folders_that_hold_no_results(tmp_path: Path) -> None:
    assert "holds no manifest.json" in dsim.refused(str(tmp_path))
    assert "no such file" in dsim.refused("missing.yaml")


@pytest.mark.parametrize("option", [("--seed", "3"), ("--replications", "2"), ("--set", "run.seed=2"), ("--out", "x")])
def test_results_are_not_run_again(stored: tuple[Path, Result], option: tuple[str, str]) -> None:
    sentence = dsim.refused(str(stored[0] / "out"), *option)
    assert "holds results, which are not run again; leave out --" in sentence
    assert option[0] in sentence


def test_an_unusable_plot_destination_is_reported(stored: tuple[Path, Result], tmp_path: Path) -> None:
    result = dsim(str(stored[0] / "out"), "--plots", str(tmp_path / "pair.yaml"))
    assert result.exit_code == 2
    assert "pair.yaml: cannot write plots there" in result.stderr


def test_a_file_can_be_compared_with_itself_after_a_change(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("pair.yaml").write_text(PAIR.partition("variants:")[0])
    result = dsim("pair.yaml", "--change", "services.api.concurrency.threads.workers=2")
    assert result.exit_code == 0, result.output
    assert row_of(result.stdout, "better", "changed", "p99 ", " falls from ")
    refused = dsim("pair.yaml", "--change", "services.api.concurrency.threads.workers=two")
    assert refused.exit_code == 2 and "services.api.concurrency.threads.workers" in refused.stderr
