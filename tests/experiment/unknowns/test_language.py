"""Service time scales, `unknowns`, `origins` and `recorded` mean what docs/reference/scenario/ says."""

import numpy as np
import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.model.steps.cpu import Cpu
from sim.model.steps.io import Io
from sim.scenario import load_text
from sim.scenario.sections.origins import ValueOrigin
from tests.experiment.unknowns.website import SYSTEM, site

UNCONTENDED = """\
run: {duration: 5s, replications: 1, record: all}
nodes: {big: {cores: 64}}
services:
  api:
    nodes: big
    steps: [{cpu: exponential(10ms)}, {choose: [{weight: 1, steps: [{io: exponential(20ms)}]}, {weight: 1, steps: []}]}]
traffic: {users: {to: api, arrivals: poisson(20/s)}}
"""


def latencies(*overrides: str) -> np.ndarray:
    requests = sim.run(load_text(UNCONTENDED, "f.yaml", overrides), workers=1).requests()
    return requests.sort_values("index")["latency_s"].to_numpy()


def test_a_split_step_keeps_the_duration_of_every_request() -> None:
    assert latencies("services.api.cpu_share=30%") == pytest.approx(latencies())


@pytest.mark.parametrize(
    "keys, cpu_ms, io_ms",
    [
        ("cpu_scale: 200%", [20], [30]),
        ("io_scale: 50%", [10], [15]),
        ("cpu_share: 100%", [10, 30], []),
        ("cpu_share: 0%", [], [10, 30]),
        ("cpu_share: 25%, cpu_scale: 200%", [5, 7.5], [15, 22.5]),
    ],
)
def test_scales_apply_before_the_share(keys: str, cpu_ms: list[float], io_ms: list[float]) -> None:
    text = f"services: {{api: {{cpu: 10ms, io: 30ms, {keys}}}}}\ntraffic: {{u: {{to: api, arrivals: poisson(1/s)}}}}"
    steps = load_text(text, "f.yaml").resolve("baseline").services[0].endpoints[0].steps
    assert [1e3 * step.work.mean() for step in steps if isinstance(step, Cpu)] == pytest.approx(cpu_ms)
    assert [1e3 * step.wait.mean() for step in steps if isinstance(step, Io)] == pytest.approx(io_ms)


def test_a_scale_without_steps_gets_a_note() -> None:
    (note,) = site("services.db.io_scale=50%").notes
    assert "db has no io step" in str(note)


def test_the_sections_change_nothing_that_is_simulated() -> None:
    assert site(more="origins: {services: assumed}").models == load_text(SYSTEM, "site.yaml").models


def test_a_corner_is_the_file_with_these_overrides() -> None:
    assert site().corner("pessimistic").models == site("services.db.cores=1", "services.web.cpu_scale=125%").models
    assert site().corner("optimistic").models == site("services.db.cores=8", "services.web.cpu_share=20%").models


@pytest.mark.parametrize(
    "override, left",
    [
        ("services.db.instances=2", ["cores", "cpu_share", "cpu_scale"]),
        ("services.db.cores=4", ["cpu_share", "cpu_scale"]),
        ("services.web={cpu: 1ms}", ["cores"]),
        ("unknowns.services.db.cores=null", ["cpu_share", "cpu_scale"]),
        ("unknowns=null", []),
    ],
)
def test_overrides_pin_unknowns(override: str, left: list[str]) -> None:
    assert [unknown.key.split(".")[-1] for unknown in site(override).unknowns_in("baseline")] == left


def test_variants_and_changes_pin_unknowns_only_for_themselves() -> None:
    variants = """\
variants:
  plain: {}
  below: {services: {db: {cores: {limit: 3}}}}
  removed: {services: {db: null, web: {steps: [{cpu: 1ms}]}}}
"""
    scenario = site(more=variants)
    assert [len(scenario.unknowns_in(variant)) for variant in scenario.variants] == [3, 2, 2]
    assert [service.name for service in scenario.corner("pessimistic").resolve("removed").services] == ["web"]
    changed = site().beside(["services.db.cores=4"], "baseline", "changed").corner("pessimistic")
    assert [model.services[1].instances[0].cores for model in changed.models.values()] == [1, 4]


def test_an_alias_pins_the_usual_key() -> None:
    scenario = site("services.db.replicas=2", more="  services.db.instances: {optimistic: 3}")
    assert "services.db.instances" not in [unknown.key for unknown in scenario.unknowns_in("baseline")]


def test_a_value_that_conflicts_with_an_override_is_skipped_and_named() -> None:
    scenario = site("nodes=null", more="  services.db.nodes: {optimistic: host}\nnodes: {host: {cores: 4}}")
    assert "services.db.nodes" in sim.explain(scenario).outlook[2]


@pytest.mark.parametrize(
    "entry, message",
    [
        ("services.bd.cores: {pessimistic: 1}", "bd"),
        ("services.db.instances: 3", "must have pessimistic, optimistic or both"),
        ("services.db.instances: {pesimistic: 1}", "pessimistic"),
        ("run.seed: {pessimistic: 1}", "must be a key of the system"),
        ("services.db.instances: {pessimistic: many}", "got many; must be an integer"),
        ("services.db.sheep: {optimistic: 2}", "unknown key sheep"),
    ],
)
def test_errors_name_the_line_of_the_unknown(entry: str, message: str) -> None:
    with pytest.raises(ScenarioErrors, match=rf"site\.yaml:15: unknowns\..*{message}"):
        site(more=f"  {entry}").check_unknowns()


def test_the_longest_prefix_gives_the_origin() -> None:
    section = "origins: {services.web: measured, services.web.cores: {basis: configured, source: a.yml}, gone: assumed}"
    origins = site(more=section).origins
    assert origins.lookup("services.web.cores.limit") == ValueOrigin("configured", "a.yml")
    assert origins.lookup("services.web.steps") == ValueOrigin("measured")
    assert origins.lookup("services.website") is None
    with pytest.raises(ScenarioErrors, match="must be measured, configured, inferred or assumed"):
        site(more="origins: {services: guessed}")
