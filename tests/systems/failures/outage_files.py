"""A scenario whose fault reads a file of outages."""

from pathlib import Path

import sim
from sim.model import Fault, Recorded

HOUR_S, DAY_S, WEEK_S = 3600.0, 86_400.0, 604_800.0
SCENARIO = """\
scenario: recorded
run: {duration: 10s, warmup: 0s, replications: 2}
nodes: {app: {count: 3}}
services: {api: {nodes: app, instances: 3, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s}}
failures:
"""


def load(folder: Path, content: str, keys: str = "", name: str = "o.csv", fault: str = "crash: app-*") -> sim.Scenario:
    """Write the file and a scenario with one fault. `keys` are those of `outages` beside `file`."""
    (folder / name).write_text(content, "utf-8")
    outages = f"{{file: {name}, {keys}}}" if keys else name
    (folder / "s.yaml").write_text(f"{SCENARIO}  x: {{{fault}, outages: {outages}}}\n", "utf-8")
    return sim.load(folder / "s.yaml")


def faults_of(scenario: sim.Scenario) -> tuple[Fault, ...]:
    return scenario.resolve(scenario.baseline).faults


def schedules_of(scenario: sim.Scenario) -> list[Recorded]:
    return [fault.when for fault in faults_of(scenario) if isinstance(fault.when, Recorded)]
