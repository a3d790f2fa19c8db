"""Forecasts from the recordings of real systems, against what these systems then did (see README.md)."""

import pytest
import yaml

import sim
from sim.answer.findings.remarks import remarks_on
from sim.scenario.analysis import saturation_range
from tests.validation.real.recordings import DATA, SYSTEMS, at_rate, fit, latencies_ms

WORKERS, SAMPLED, THREADS = (SYSTEMS[name].folder for name in list(SYSTEMS)[:3])
DJANGO = list(SYSTEMS)[:3]
STEADY = [name for name in SYSTEMS if name != "node-first"]
"""That system's CPU time for a request halved after the recording; README.md lists it as a miss."""


@pytest.mark.slow
@pytest.mark.parametrize("name", DJANGO)
def test_django_with_all_its_files(name: str) -> None:
    system = SYSTEMS[name]
    found = fit(system.folder, "all files")
    assert found.saturation.value == pytest.approx(system.capacity_per_s, rel=0.1)
    assert found.saturation.low < system.capacity_per_s < found.saturation.high < 2.0 * found.saturation.low
    for load in system.loads:
        assert latencies_ms(found, load.per_s)[0] == pytest.approx(load.p50_ms, rel=0.3)
    assert not [warning for warning in found.warnings if "configured" in warning]


@pytest.mark.slow
def test_forked_workers_are_one_instance_behind_the_proxy() -> None:
    found = fit(WORKERS, "all files")
    services = yaml.safe_load(found.text)["services"]
    assert list(services) == ["nginx", "web", "postgresql", "redis"] and "instances" not in services["web"]
    assert services["web"]["concurrency"] == {"threads": {"workers": 3}}
    assert "What does a miss of redis cost?" in [question.question for question in found.assumptions[:5]]
    keys = "services.web.cores", "services.web.endpoints", "services.redis.cpu_share", "traffic.get_search"
    assert [found.scenario.origins.lookup(key).basis for key in keys] == [
        "configured",
        "inferred",
        "assumed",
        "measured",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("folder", [WORKERS, SAMPLED], ids=["complete", "sampled"])
def test_django_with_one_worker(folder) -> None:
    changed = fit(folder, "all files").changed({"services.web.concurrency.threads.workers": "1"})
    assert saturation_range(changed).value == pytest.approx(25.8, rel=0.15)


@pytest.mark.slow
def test_a_python_process_gains_nothing_from_more_cores() -> None:
    found = fit(THREADS, "all files")
    changed = found.changed({"services.web.cores": "{limit: 4}"})
    assert saturation_range(changed).value == pytest.approx(found.saturation.value, rel=0.02)


def test_counters_beat_the_estimates_of_a_sample() -> None:
    rates = {row.source: row.per_s for row in fit(SAMPLED, "all files").agreements}
    assert sum(rates.values()) == pytest.approx(11.4, rel=0.02)
    assert rates["get_search"] == pytest.approx(170 / 120, rel=0.02)


@pytest.mark.slow
@pytest.mark.parametrize("attempts", [1, 2])
def test_the_spike_recovers_without_a_retry_and_collapses_with_it(attempts: int) -> None:
    found = fit(WORKERS, "all files")
    changes = at_rate(found, 24.0) | {
        "run.duration": "80s",
        "run.warmup": "0s",
        "services.nginx.calls.web.timeout": "1s",
    }
    mix = ", ".join(f"nginx.{row.source}: {row.per_s}" for row in found.agreements)
    extra_per_s = 36.0 / (24.0 / 11.45)
    changes["traffic.spike"] = (
        f"{{to: {{{mix}}}, arrivals: {{spike: {{base: 0.001/s, peak: {extra_per_s}/s, at: 15s, for: 5s}}}}}}"
    )
    # The real upstream block listed its only server twice, since nginx tries each entry once.
    changes |= {"services.nginx.calls.web.retry": "{attempts: 2, server: any}"} if attempts == 2 else {}
    results = sim.run(found.changed(changes), replications=4, workers=1)
    failed = 1.0 - results._measured("baseline")["availability"].value
    assert (remarks_on(results, "baseline").stuck is not None) == (attempts == 2)
    assert failed == pytest.approx({1: 0.34, 2: 0.81}[attempts], abs=0.15)


def test_sampled_traces_alone_give_a_range_and_what_would_narrow_it() -> None:
    saturation = fit(SAMPLED, "traces").saturation
    assert saturation.low < 35 < saturation.high and saturation.value < 45
    assert "whether web is CPU-bound" in saturation.sentence and "to narrow this" in saturation.sentence


@pytest.mark.slow
def test_a_load_test_narrows_the_range_of_sampled_traces() -> None:
    found = sim.fit(SAMPLED / "traces.jsonl.zst", DATA.parents[2] / "importers/loadtests/data/django-wrk.txt")
    assert found.saturation.value == pytest.approx(35, rel=0.1) and found.saturation.high < 2.0 * found.saturation.low
    lines = found.text.splitlines()
    about_services = [question for question in found.assumptions if len(question.path) == 2]
    assert about_services and all(
        f"  {q.path[1]}:" in lines[q.line - 1] or q.write[:4] in lines[q.line - 1] for q in about_services
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in STEADY if "sampled" not in name])
def test_complete_traces_alone_give_the_capacity(name: str) -> None:
    system = SYSTEMS[name]
    saturation = fit(system.folder, "traces").saturation
    assert saturation.value == pytest.approx(system.capacity_per_s, rel=0.2)
    assert saturation.low < system.capacity_per_s < saturation.high


@pytest.mark.slow
@pytest.mark.parametrize("name", ["database", "shared-host"])
def test_other_systems_with_all_their_files(name: str) -> None:
    system = SYSTEMS[name]
    found = fit(system.folder, "all files")
    assert found.saturation.value == pytest.approx(system.capacity_per_s, rel=0.15)
    assert found.saturation.high < 2.0 * found.saturation.low
    assert 0.5 < latencies_ms(found, system.busy.per_s)[1] / system.busy.p99_ms < 2.0


@pytest.mark.parametrize("name, cpu_ms", [("node-first", 24.26), ("node-second", 14.81)])
def test_the_traces_of_an_event_loop_give_the_cpu_time_that_it_used_meanwhile(name: str, cpu_ms: float) -> None:
    found = fit(SYSTEMS[name].folder, "traces")
    assert yaml.safe_load(found.text)["services"]["wiki"]["concurrency"] == "event_loop"
    as_recorded = saturation_range(found.changed({"services.wiki.cpu_scale": "100%"}))
    assert 1e3 / as_recorded.value == pytest.approx(cpu_ms, rel=0.08)
    assert not any(row.difference for row in found.agreements)


def test_metrics_that_do_not_relate_their_services_get_a_warning() -> None:
    assert "share a machine" in " ".join(fit(SYSTEMS["shared-host"].folder, "metrics").warnings)


@pytest.mark.slow
@pytest.mark.parametrize("name", STEADY)
def test_the_range_contains_the_capacity_whatever_the_input(name: str) -> None:
    system = SYSTEMS[name]
    ranges = {
        inputs: fit(system.folder, inputs).saturation
        for inputs in system.inputs
        if (name, inputs) != ("shared-host", "metrics")
    }
    assert not [inputs for inputs, found in ranges.items() if not found.low < system.capacity_per_s < found.high]


@pytest.mark.slow
def test_a_load_test_alone_gives_a_scenario_in_python_too() -> None:
    found = sim.fit(DATA.parents[2] / "importers/loadtests/data/django-wrk.txt")
    assert found.saturation.low < 40 and found.calibration.stages and "measured → simulated" in found._repr_html_()
