"""Small scenarios that roll out a new version of `api`, and helpers that query their journals."""

from sim.engine import Run, simulate
from sim.model import Model
from sim.scenario import load_text

SCENARIO = """
scenario: s
run: {duration: 150s, warmup: 0s, replications: 1}
services:
  api: {instances: 4, steps: [{io: 10ms}], drain: 1s}
traffic:
  users: {to: api, arrivals: constant(40/s)}
rollouts:
  two: {at: 10s, service: api, change: CHANGE, by: BY}
"""
WORSE, SLOWER = "{steps: [{io: 10ms}, {fail: 50%}]}", "{steps: [{io: 20ms}]}"


def model_of(by: str, change: str = SLOWER, more: str = "", **settings: str) -> Model:
    """`more` YAML stands at its end."""
    text = SCENARIO.replace("CHANGE", change).replace("BY", by) + more
    changes = {key.replace("__", "."): value for key, value in settings.items()}
    return load_text(text, "s.yaml", changes).resolve("baseline")


def released(by: str, change: str = SLOWER, more: str = "", **settings: str) -> Run:
    """A run of it."""
    return simulate(model_of(by, change, more, **settings))


def story(run: Run) -> list[tuple[float, str, str]]:
    """(time in s, event, detail) of the roll-out."""
    return [(round(at_s, 6), event, detail) for at_s, part, event, _, detail in run.journal if part == "rollouts"]


def got(run: Run, role: str) -> int:
    """Requests that the instances of a role got: `canary`, `new`; empty: the old ones."""
    names = [f"api-{role}-{n}" if role else f"api-{n}" for n in range(1, 11)]
    return sum(scope.total.offered for scope in run.scopes if scope.kind == "instance" and scope.name in names)
