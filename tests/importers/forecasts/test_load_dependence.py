"""Go programs and JVMs need less CPU time per request at saturation than at a low load."""

import numpy as np
import pytest

import sim
from sim.engine import simulate
from sim.importers.fitting.inputs.sources import read_sources
from sim.scenario.analysis.ranges import saturation_point
from tests.importers.forecasts.files import counter, log, write

CPU_S = 0.05


def fitted(folder, image: str, cores: int = 2, rates_per_s=(10, 10), latency_s: float = 0.053):
    arrivals_s = np.concatenate([60 * n + np.arange(0, 60, 1 / per_s) for n, per_s in enumerate(rates_per_s)])
    files = {
        "compose.yaml": f"services: {{web: {{image: {image}, ports: ['80:80'], cpus: {cores}}}}}\n",
        "access.log": log(arrivals_s, latency_s),
        "cpu.json": counter(CPU_S * np.repeat(rates_per_s, 6)),
    }
    return sim.fit(write(folder, files))


@pytest.mark.parametrize(
    "image, cores, rates_per_s, scale",
    [
        ("openjdk", 2, (10, 10), 0.85),
        ("shop, environment: [SHOP_JAVA_OPTS=-Xmx1g]", 2, (10, 10), 0.85),
        ("shop, environment: [ES_JAVA_OPTS=-Xmx1g]", 2, (10, 10), 1.0),
        ("golang", 2, (10, 10), 0.85),
        ("openjdk", 2, (25, 25), 0.92),
        ("openjdk", 2, (35, 35), 1.0),
        ("openjdk", 2, (4, 20), 1.0),
        ("openjdk", 1, (5, 5), 1.0),
        ("shop", 2, (10, 10), 1.0),
    ],
)
def test_the_saving_needs_such_a_runtime_with_idle_cores_at_one_load(tmp_path, image, cores, rates_per_s, scale):
    span = fitted(tmp_path, image, cores, rates_per_s).saturation
    assert span.value == pytest.approx(cores / CPU_S / scale, rel=0.02)
    assert span.low < cores / CPU_S < span.high <= 2 * span.low


@pytest.mark.parametrize("latency_s", [0.053, 0.035], ids=["one thread", "several threads"])
def test_the_recorded_latency_is_kept(tmp_path, latency_s: float) -> None:
    fit = fitted(tmp_path, "openjdk", latency_s=latency_s)
    assert fit.saturation.value == pytest.approx(2 / CPU_S / 0.85, rel=0.02)
    latency = simulate(fit.scenario.resolve("baseline")).scope("source", "users").latency
    assert latency.mean_s == pytest.approx(latency_s, rel=0.06)
    assert "cpu_scale: 85%  # assumed: a busy JVM" in fit.text


@pytest.mark.parametrize("image, share", [("openjdk", 0.5 / 0.92), ("shop", 0.5)])
def test_a_parallel_runtime_keeps_more_than_half_on_one_of_two_cores(tmp_path, image: str, share: float) -> None:
    fit = fitted(tmp_path, image)
    on_one_core = saturation_point(fit.changed(["services.web.cores=1"]).resolve("baseline"))
    assert on_one_core.rate_per_s / fit.saturation.value == pytest.approx(share, rel=0.005)


@pytest.mark.parametrize(
    "last_stages, language",
    [
        ("FROM scratch\nCOPY --from=build /app /app", "go"),
        ("FROM gcr.io/distroless/static-debian12:nonroot\nCOPY --chown=1 --from=0 /app /app", "go"),
        ("FROM node AS ui\nFROM alpine:3\nCOPY --from=ui /ui /ui\nCOPY --from=Build /app /app", "go"),
        ("FROM rust AS app\nFROM debian\nCOPY --from=app /app /app\nCOPY --from=build /probe /probe", ""),
        ("FROM python:3-alpine\nCOPY --from=build /probe /probe", "python"),
        ("FROM shop:alpine\nCOPY --from=build /probe /probe", ""),
        ("FROM ubuntu\nCOPY --from=build /go/bin/dockerize /usr/local/bin/", ""),
        ("FROM alpine\nCOPY app /app", ""),
    ],
)
def test_a_multi_stage_build_identifies_go(tmp_path, last_stages: str, language: str) -> None:
    dockerfile = f'FROM golang:1.25 AS build\n{last_stages}\nCMD ["/app"]\n'
    write(tmp_path, {"compose.yaml": "services: {web: {build: ., ports: [80]}}", "Dockerfile": dockerfile})
    assert read_sources([tmp_path]).known[0].parts["web"].server.language == language


def test_go_on_one_thread_gets_no_saving(tmp_path) -> None:
    assert fitted(tmp_path, "shop, environment: [GOMAXPROCS=1]").saturation.value == pytest.approx(1 / CPU_S, rel=0.02)


def test_more_threads_do_not_slow_an_idle_jvm_beyond_its_recorded_latency(tmp_path) -> None:
    fit = fitted(tmp_path, "shop, environment: [SERVER_TOMCAT_THREADS_MAX=9]", cores=8)
    model = fit.changed(["services.web.concurrency.threads.workers=200"]).resolve("baseline")
    assert simulate(model).scope("source", "users").latency.mean_s == pytest.approx(0.053, rel=0.06)


@pytest.mark.parametrize("threads", [1, 2])
def test_a_recording_of_one_thread_already_includes_the_single_core_saving(tmp_path, threads: int) -> None:
    text = fitted(tmp_path, f"shop, environment: [SERVER_TOMCAT_THREADS_MAX={threads}]").text
    assert ("single_core" in text) == (threads > 1)
