"""The lines `Why` and `Fix` of `dsim run` and `dsim compare`, and the reruns behind them."""

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

import sim
from sim.engine import fault_free
from sim.search.budget import RunBudget
from tests.answer.busiest import busiest
from tests.search.causes.candidates import known_cause
from tests.ui.cli.command import Command

POOL = """\
run: {duration: 10s, warmup: 1s, replications: 2}
services:
  web: {steps: [{call: db}], calls: {db: {transport: {tcp: {max_connections: 50}}}}}
  db: {io: 30ms}
traffic: {users: {to: web, arrivals: poisson(100/s), slo: {latency: 200ms}}}
variants: {large: {}, small: {services: {web: {calls: {db: {transport: {tcp: {max_connections: 2}}}}}}}}
"""
FILES = {"pool.yaml": POOL, "new.yaml": POOL.replace("50", "1")}
PLUGINS = Path(__file__).resolve().parents[3] / "docs" / "extending"
run, compare = Command("run"), Command("compare")


def cause_of(output: str, variant: str) -> dict | None:
    return json.loads(output)["variants"][variant]["cause"]


@pytest.fixture
def marked_reruns(monkeypatch: pytest.MonkeyPatch) -> None:
    simulate = RunBudget.run
    monkeypatch.setattr(RunBudget, "run", lambda *arguments: print("RERUN") or simulate(*arguments))


@pytest.mark.parametrize("command, variant", [(run, "small"), (compare, "changed")])
def test_the_outcome_comes_first_and_the_fix_can_be_pasted(command: Command, variant: str, marked_reruns) -> None:
    figures, _, rest = command("pool.yaml", "--why").stdout.partition("RERUN")
    assert "100 %" in figures and "Suspected" not in figures and "max_connections: 2 → 8" in rest
    options = shlex.split(next(line for line in rest.splitlines() if "--change" in line))
    assert not json.loads(command("pool.yaml", *options, "--json").stdout)["variants"][variant]["outcome"]


@pytest.mark.slow
def test_a_healthy_run_makes_no_reruns_and_a_flag_turns_them_off(marked_reruns) -> None:
    assert "RERUN" not in run("pool.yaml", "--variant", "large", "--why").stdout
    assert "RERUN" not in run("pool.yaml").stdout + compare("pool.yaml", "--out", "saved").stdout
    output = " ".join(run("pool.yaml", "--why", "--no-reruns").stdout.split())
    assert "Suspected" not in output
    assert not any(word in output for word in ("RERUN", "Confirmed", "Fix"))


@pytest.mark.slow
def test_a_saved_folder_keeps_the_proof() -> None:
    printed = cause_of(run("pool.yaml", "--out", "saved", "--json", "--why").stdout, "small")
    loaded = known_cause(sim.load_results("saved"), "small")
    assert loaded.is_confirmed and (loaded.sentence, loaded.fix.after) == (printed["sentence"], printed["fix"]["after"])


@pytest.mark.parametrize(
    "arguments, variant, fact",
    [(["new.yaml"], "now", "max_connections: 1 → 8"), (["--change", "services.db.fail=20%"], "changed", "fail: 20%")],
)
def test_a_changed_file_is_rerun_with_its_changes(arguments: list[str], variant: str, fact: str) -> None:
    cause = cause_of(compare("pool.yaml", *arguments, "--json", "--why").stdout, variant)
    assert cause["is_confirmed"] and fact in cause["sentence"] and len(cause["factors"]) == 1


def test_a_suspect_that_does_not_help_is_not_confirmed() -> None:
    """No change meets an objective of 1 ns."""
    output = run("pool.yaml", "--variant", "small", "--set", "traffic.users.slo.latency=1ns", "--json", "--why").stdout
    cause = cause_of(output, "small")
    assert cause["reruns"] and not cause["is_confirmed"] and not cause["fix"] and "not confirmed" in cause["sentence"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "plugins, change, mechanism",
    [
        (["bulkhead"], "services.web.calls.db.filters=[{bulkhead: {calls: 2}}]", "client filter"),
        (["pauses"], "services.db={steps: [{pauses: {every: 5, pause: 1s}}]}", "plugin step"),
        (["pauses", "collector"], "services.db={steps: [{pauses: {every: 5, pause: 1s}}]}", "garbage collection"),
    ],
)
def test_a_plugin_can_be_the_cause(plugins: list[str], change: str, mechanism: str) -> None:
    options = [f"--plugin={PLUGINS / name}.py" for name in plugins]
    command = [
        sys.executable,
        "-m",
        "sim",
        "run",
        "pool.yaml",
        "--variant=large",
        "--json",
        "--why",
        "--set",
        change,
        *options,
    ]
    cause = cause_of(subprocess.run(command, capture_output=True, text=True, check=True).stdout, "large")
    assert cause["is_confirmed"] and [factor["mechanism"] for factor in cause["factors"]] == [mechanism]


@pytest.mark.slow
def test_lint_reports_a_cause_for_which_it_has_no_rule() -> None:
    text = POOL.replace("io: 30ms", "batch: {size: 99, wait: 300ms, takes: 1ms}").replace("100/s", "10/s")
    first = sim.lint(sim.load_text(text, "batch.yaml"), workers=1).findings[0]
    assert first.suspicion.rule == "proved_cause" and list(first.cure.changes) == ["services.db.batch.wait"]
    assert first.tried.value < 0.6 and first.cured.value == 1.0


def test_an_override_needs_to_be_valid_only_for_the_selected_variant() -> None:
    Path("two.yaml").write_text(POOL.replace("large: {}", "large: {services: {db: {instances: 2}}}"))
    options = ("two.yaml", "--no-reruns", "--set", "failures={dies: {at: 5s, crash: db-2}}")
    assert "db-2 crashes" in run(*options, "--variant", "large").stdout
    assert "db-2" in run.refused(*options, "--variant", "small")


def test_the_flag_also_turns_fault_free_runs_off(monkeypatch: pytest.MonkeyPatch) -> None:
    made, build = [], fault_free.without_disturbances
    monkeypatch.setattr(fault_free, "without_disturbances", lambda model: made.append(model) or build(model))
    options = ("pool.yaml", "--variant", "large", "--set", "failures={dies: {at: 5s, crash: db, for: 1s}}")
    run(*options, "--out", "without", "--no-reruns")
    assert not made
    run(*options, "--out", "with")
    assert made


def test_lint_explains_a_backlog_although_no_request_fails() -> None:
    text = """
run: {duration: 10s, warmup: 1s}
stores: {log: {kafka: {topics: {jobs: {partitions: 1}}}}}
services:
  web: {steps: [{publish: log.jobs}]}
  worker: {instances: 4, io: 100ms, consume: {log.jobs: {}}}
traffic: {users: {to: web, arrivals: poisson(20/s)}}
"""
    found = sim.lint(sim.load_text(text, "jobs.yaml"), workers=1, budget="20runs")
    first = found.findings[0]
    assert found.availability == 1.0 and first.suspicion.title.startswith("Messages pile up at")
    assert first.cured.value < first.tried.value / 3


@pytest.mark.parametrize("arrivals", ["constant(100/s)", "poisson(30/s)"])
def test_an_optimistic_row_is_the_bottleneck_with_or_without_conflicts(arrivals: str) -> None:
    text = """
run: {duration: 5s, warmup: 0s, replications: 1}
stores: {db: {postgres: {replicas: 0}}}
services: {web: {steps: [{lock: {store: db, key: seats, mode: optimistic, steps: [{io: 5ms}, {call: db.write}]}}]}}
"""
    scenario = sim.load_text(f"{text}traffic: {{users: {{to: web, arrivals: {arrivals}}}}}", "seats.yaml")
    assert busiest(sim.run(scenario, workers=1)).name.startswith("lock on the hottest row of seats")
