"""`dsim lint` separates proven findings from assumptions, and gives the same findings on every machine."""

import itertools
import json
import time
from pathlib import Path

import pytest

import sim
from sim.search.linting.budget import DEFAULT_EVENTS
from tests.ui.cli.command import Command

SHOP = """
services:
  web: {steps: [{cpu: 1ms}, {call: api}]}
  api: {instances: 2, cpu: 1ms}
  admin: {cpu: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s)}
  staff: {to: admin, arrivals: poisson(5/s)}
"""
RULES = ("--rule", "no_timeout", "--rule", "single_replica")

dsim = Command("lint")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def printed(more: str, *options: str) -> str:
    Path("shop.yaml").write_text(SHOP + more)
    return " ".join(dsim("shop.yaml", *RULES, *options).stdout.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    "origins, guess",
    [
        ("services.web: assumed", "the guessed calls and work of web"),
        ("services.web: measured, services.web.steps.1: assumed", "the guessed calls and work of web"),
        ("traffic.users: assumed", "the assumed traffic of users"),
    ],
)
def test_a_finding_that_rests_on_a_guess_says_so_and_has_no_precise_figure(origins: str, guess: str) -> None:
    text = printed(f"origins: {{{origins}}}", "--full")
    first = text[text.index("1. ") : text.index("2. ")]
    assert f"Not proven: this rests on {guess}." in first
    assert "requests fail" in first and "availability" not in first


@pytest.mark.slow
@pytest.mark.parametrize(
    "origins, options",
    [
        ("services.web: measured, services.web.cores: assumed", ()),
        ("services.admin: assumed, traffic.staff: assumed", ()),
        ("traffic.users: assumed", ("--set", "traffic.users.arrivals=poisson(12/s)")),
    ],
)
def test_guesses_about_something_else_leave_a_finding_proven(origins: str, options: tuple[str, ...]) -> None:
    text = printed(f"origins: {{{origins}}}", *options)
    assert "Not proven" not in text and "availability 100 %" in text


@pytest.mark.slow
def test_json_names_the_assumptions() -> None:
    findings = json.loads(printed("origins: {services.admin: assumed}", "--json"))["findings"]
    rests_on = {finding["subject"]: finding["rests_on"] for finding in findings if finding["is_guess"]}
    assert rests_on == {"admin": ["services.admin"]}


def test_a_finding_about_load_names_the_unknowns_of_its_service() -> None:
    unknowns = "unknowns: {services.api.cpu: {pessimistic: 900ms, optimistic: 1ms, about: how fast api is}}"
    text = SHOP.replace("instances: 2, cpu: 1ms", "cores: 1, cpu: 150ms") + unknowns
    (finding,) = sim.lint(sim.load_text(text, "shop.yaml"), rules=["overload"], workers=1).findings
    assert finding.assumptions.sentence == "Simulated with the most plausible values; not known: how fast api is."


@pytest.mark.slow
def test_single_instances_are_one_line_below_the_other_findings() -> None:
    text = printed("")
    assert text.count("only one instance") == 1
    assert text.index("See it:") < text.index("web and admin have only one instance each")


@pytest.mark.slow
def test_a_slow_machine_gives_the_same_findings(monkeypatch: pytest.MonkeyPatch) -> None:
    budget = f"{1_000_000 / DEFAULT_EVENTS}x"
    fast = printed("", "--budget", budget)
    monkeypatch.setattr(time, "perf_counter", itertools.count(step=100.0).__next__)
    assert printed("", "--budget", budget, "--workers", "1") == fast
    assert "See it:" in fast and "Not tried within 0.01 times the default budget" in fast
    assert "Not tried" not in printed("", "--workers", "1")


@pytest.mark.parametrize("budget", ["0x", "x", "nanx", "soon"])
def test_a_budget_that_cannot_be_read_is_refused(budget: str) -> None:
    assert "write e.g. --budget 5x or --budget 60s" in dsim.refused("shop.yaml", "--budget", budget)
