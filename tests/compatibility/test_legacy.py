"""Functions of 0.1.0 that dsim no longer uses still do their work."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from sim.importers.fitting.fit import fit_traces
from sim.importers.known import Basis, Fact, MeasuredLoad, SystemFacts, SystemPart
from tests.importers.fitting.recorded import scenario
from tests.importers.fitting.systems import traces_of


def test_settings_are_written_into_a_tree() -> None:
    from sim.fitting.configured import Configured, inside, with_settings
    from sim.fitting.scenario import Service
    from sim.fitting.writing import Said, bare

    tree = {"services": {"api": Said({"steps": [{"io": "1ms"}]})}, "traffic": {"users": {"to": "api"}}}
    api = SystemPart("api", "compose.yaml", keys={"instances": Fact(3, "replicas", Basis.CONFIGURED)})
    facts = Configured(tree, SystemFacts(parts={"api": api}), {}).facts
    assert bare(inside(tree["services"]["api"]))["instances"] == 3
    assert [row.instances for row in with_settings([Service("api", 1, 5.0, "", ())], tree, facts)] == [3]


def test_self_time_is_divided_by_measured_cpu() -> None:
    from sim.fitting.own_time import SIZE, cpu_of, cpu_share, own_steps

    known = SystemFacts(busy_cores={"api": Fact(0.4, "cAdvisor", Basis.CONFIGURED)})
    share = cpu_share(known, "api", cpu_of(known, SystemPart("api", ""), 100.0), 0.01)
    assert [step.value for step in own_steps(np.full(SIZE, 0.01), "spans", share)] == [{"cpu": "4ms"}, {"io": "6ms"}]


def test_shared_cores_are_counted() -> None:
    from sim.fitting.limits import shared_cores

    sizes = np.tile([1, 2, 4, 8], 50)  # bursts of 10 ms jobs on two cores
    start_s = np.repeat(np.arange(len(sizes)), sizes) + 1e-6 * np.arange(sizes.sum())
    end_s = start_s + 0.01 * np.repeat(np.maximum(sizes / 2, 1), sizes)
    assert shared_cores(start_s, end_s, np.zeros(len(start_s), int), [np.arange(len(start_s))], 0.0).size == 2


def test_measurements_are_added_to_a_draft(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from sim.fitting.agreement import agreements_without_traces
    from sim.fitting.beside_traces import add_measured, true_rate
    from sim.fitting.scenario import Draft

    drafts, build = list[Any](), Draft.__init__
    monkeypatch.setattr(Draft, "__init__", lambda self, *given: drafts.append(self) or build(self, *given))
    system = scenario("services: {api: {io: 10ms}}\ntraffic: {users: {to: api, arrivals: constant(20/s)}}", "10s")
    fitted = fit_traces(traces_of(system, tmp_path / "traces.json", 1))
    draft, load = drafts[0], MeasuredLoad(why="a counter", per_s=200.0, count=2000)
    known = SystemFacts(parts={"api": SystemPart("api", "", routes={"": load})})
    assert true_rate([known], draft.recording, draft.traffic, {}) == (pytest.approx(200, rel=0.02), "a counter")
    add_measured(draft, known)
    assert "200/s in a counter" in known.warnings[0]
    assert agreements_without_traces(draft, fitted.scenario)[0].simulated.p50_s == pytest.approx(0.01, rel=0.05)


def test_compiled_methods_are_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from sim.startup import Methods

    monkeypatch.setattr("sim._legacy.startup.writable_root", lambda: tmp_path)
    methods, namespace = Methods(), dict[str, Any]()
    methods.run("answer = 6 * 7", namespace)
    methods.keep()
    assert namespace["answer"] == 42 and list(Methods()._kept) == ["answer = 6 * 7"]
