"""Plugins from the command line: a user's policy and a user's behaviour, also in worker processes."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.ui.cli.command import Command

POLICY = """\
from sim.model.balancing import Policy, register


@register
class AlwaysFirst(Policy):
    name = "always_first"

    def pick(view):
        return view[0]
"""
BEHAVIOUR = """\
def handle(request):
    yield request.cpu(0.001)
    yield request.timeout(0.004)
    if request.index % 4 == 0:
        request.fail()
"""
SCENARIO = """\
scenario: mine
run: {duration: 5s, warmup: 1s, replications: 2}
services:
  api: {instances: 2, endpoints: {main: {behaviour: "handle_plugin:handle"}}}
traffic:
  users: {to: api, arrivals: poisson(100/s), balance: always_first}
"""


FILES = {"mine.yaml": SCENARIO, "always_first_plugin.py": POLICY, "handle_plugin.py": BEHAVIOUR}
PLUGINS = ("--plugin", "always_first_plugin.py", "--plugin", "handle_plugin.py")
dsim = Command("run")


def run(*options: str) -> dict[str, Any]:
    result = dsim("mine.yaml", "--json", *options)
    assert result.exit_code == 0, result.output
    variant: dict[str, Any] = json.loads(result.stdout)["variants"]["baseline"]
    return variant


@pytest.mark.slow
def test_policy_and_behaviour_run_in_every_process() -> None:
    one, two = run(*PLUGINS, "--workers", "1"), run(*PLUGINS, "--workers", "2")
    assert one == two
    users = one["sources"]["users"]
    assert users["latency_mean_s"]["value"] >= 0.005
    assert users["availability"]["value"] == pytest.approx(0.75, abs=0.002)
    busy = [one["nodes"][node]["busy_cores_mean"]["value"] for node in sorted(one["nodes"])]
    assert busy[0] == pytest.approx(0.1, rel=0.3)
    assert busy[1] == 0.0


def test_without_the_plugin_the_names_are_unknown() -> None:
    said = dsim.refused("mine.yaml", "--plugin", "handle_plugin.py")
    assert "always_first" in said and "--plugin" in said


@pytest.mark.slow
def test_a_behaviour_that_raises_at_run_time_gets_a_readable_error(tmp_path: Path) -> None:
    (tmp_path / "handle_plugin.py").write_text(BEHAVIOUR.replace("0.001", "1 / 0"))
    for workers in ("1", "2"):
        result = dsim("mine.yaml", "--workers", workers, *PLUGINS)
        assert result.exit_code == 2, result.output
        assert "ZeroDivisionError" in result.stderr
        assert "Traceback" not in result.stderr
        assert result.stderr.splitlines()[-1] == "1 error; the run ended there."
