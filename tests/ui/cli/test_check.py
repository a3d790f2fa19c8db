"""`dsim check` in CI: one line per claim, exit statuses and JUnit XML."""

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from sim.ui.cli import app
from tests.ui.cli.command import CachingRunner

SCENARIO = """
scenario: shop
run: {duration: 20s, warmup: 1s}
services: {api: {cpu: exponential(4ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
"""


def check(*arguments: str, **files: str) -> tuple[int, list[str]]:
    """Exit status, and the lines on both streams."""
    for name, expected in files.items():
        Path(f"{name}.yaml").write_text(SCENARIO + expected)
    result = CachingRunner().invoke(app, ["check", *arguments])
    return result.exit_code, result.output.splitlines()


@pytest.mark.quick
@pytest.mark.parametrize(
    "claim, status, line",
    [
        ("mean < 1s", 0, "✓ mean "),
        ("mean > 1s", 1, "✗ mean "),
        ("offered > 100/s", 4, "? offered between "),
    ],
)
def test_the_exit_status_reflects_the_verdict(claim: str, status: int, line: str) -> None:
    exit_code, lines = check("a.yaml", "--replications", "5", a=f"expect: [{claim}]\n")
    assert exit_code == status
    assert len(lines) == 1 and lines[0].startswith(line)


@pytest.mark.quick
def test_a_folder_expands_to_its_scenarios_with_claims() -> None:
    files = {"a": "expect: [mean < 1s]\n", "b": "", "c": "expect: [mean > 1s]\n"}
    exit_code, lines = check(".", "--replications", "2", "--junit", "out.xml", **files)
    assert exit_code == 1
    assert [lines[0], lines[2]] == ["a.yaml:", "c.yaml:"]
    suites = ElementTree.parse("out.xml").getroot()
    assert [(suite.get("name"), suite.get("failures")) for suite in suites] == [("a.yaml", "0"), ("c.yaml", "1")]


@pytest.mark.slow
def test_undecidable_claims_do_not_trigger_more_runs() -> None:
    """The p99 of both is infinite, because so many requests fail."""
    failing = "variants: {a: {services: {api: {fail: 5%}}}, b: {services: {api: {fail: 20%}}}}\n"
    Path("s.yaml").write_text(SCENARIO + failing)
    result = CachingRunner().invoke(app, ["compare", "s.yaml", "--until-known"])
    assert "5 runs of 20 s" in result.stdout and "availability falls" in result.stdout
    assert result.exit_code == 0


@pytest.mark.slow
def test_a_comparison_that_needs_more_runs_than_allowed_is_undecided() -> None:
    Path("s.yaml").write_text(SCENARIO + "variants: {a: {}, b: {services: {api: {fail: 0.15%}}}}\n")
    result = CachingRunner().invoke(app, ["compare", "s.yaml", "--until-known", "--replications", "2", "--quiet"])
    assert result.exit_code == 4
    result = CachingRunner().invoke(app, ["compare", "s.yaml", "--until-known", "--margin", "90%", "--json"])
    assert result.exit_code == 0 and json.loads(result.stdout)["comparison"]["replications"] > 2
    result = CachingRunner().invoke(app, ["compare", "s.yaml", "--budget", "9s"])
    assert result.exit_code == 2 and "--until-known" in result.output


@pytest.mark.quick
@pytest.mark.parametrize(
    "arguments, sentence",
    [
        (["b.yaml"], "b.yaml: expects nothing; add e.g. expect: [availability >= 99.5%]"),
        (["empty"], "empty: no scenario in this folder has an expect:; name a file, or another folder"),
        (["a.yaml", "--budget", "60"], "--budget: got 60, which has no unit; write 60runs or 60s"),
        (["a.yaml", "--replications", "1"], "--replications: got 1; must be at least 2"),
        (["a.yaml", "--junit", "no/out.xml"], f"--junit {Path('no/out.xml')}: there is no folder no; create it first"),
    ],
)
def test_bad_check_input_gets_a_readable_error(arguments: list[str], sentence: str) -> None:
    Path("empty").mkdir()
    exit_code, lines = check(*arguments, a="expect: [mean < 1s]\n", b="")
    assert exit_code == 2
    assert lines[0].startswith(sentence) and lines[-1] == "1 error; nothing was run."
