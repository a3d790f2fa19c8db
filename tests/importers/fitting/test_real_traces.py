"""Fitting handles real-world traces: every format, compressed, with clock skew, with gaps, sampled, or empty."""

import gzip
import json
import subprocess
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.fitting.fit import Fit
from sim.importers.telemetry import documents
from sim.importers.telemetry.labels import CONSUMER
from sim.importers.telemetry.reading import read_spans
from sim.ui.cli import app
from tests.importers.fitting.recorded import (
    CLIENT,
    INTERNAL,
    SERVER,
    START_US,
    Span,
    fit,
    jaeger,
    otlp,
    simulated,
    tree,
    without,
    zipkin,
)
from tests.ui.cli.command import CachingRunner

SHOP = """
network: {same_zone: {latency: 0.3ms}}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}, db: {postgres: {read_cpu: exponential(1ms)}}}
services:
  web:
    instances: 2
    steps: [{io: 2ms}, {call: stock, retry: {attempts: 2, backoff: 10ms}}, {publish: jobs.mail}]
  stock: {concurrency: {threads: {workers: 2}}, steps: [{io: exponential(30ms)}, {call: db.read}, {fail: 10%}]}
  mailer: {io: 5ms, consume: {jobs.mail: {}}}
traffic: {users: {to: web, from: {zone: default}, arrivals: poisson(25/s)}}
"""


def shop() -> tuple[Span, ...]:
    return simulated(SHOP, "25s")


@cache
def clean() -> Fit:
    return fit(shop())


def rate(found: Fit) -> float:
    return sum(agreement.per_s for agreement in found.agreements)


def lines(spans: Any) -> bytes:
    return "".join(json.dumps(otlp(spans[at : at + 500])) + "\r\n" for at in range(0, len(spans), 500)).encode()


def zstd(data: bytes) -> bytes:
    return pa.compress(data, "zstd", asbytes=True)


SAVED: dict[str, Callable[[Any], bytes]] = {
    "lines": lines,
    "gzip": lambda spans: gzip.compress(lines(spans), 1),
    "zstd": lambda spans: zstd(lines(spans)),
    "the collector's zstd": lambda spans: b"".join(
        len(z := zstd(line)).to_bytes(4) + z for line in lines(spans).splitlines()
    ),
    "Tempo": lambda spans: json.dumps(otlp(spans, as_tempo=True)).encode(),
    "Tempo's API 2": lambda spans: json.dumps({"trace": otlp(spans)}).encode("utf-8-sig"),
    "Jaeger": lambda spans: json.dumps(jaeger(spans), indent=1).encode("utf-16"),
    "Zipkin": lambda spans: json.dumps(zipkin(spans)).encode(),
}


def table(*places: Path) -> Any:
    """Zipkin has names in small letters, but nothing that counts is in them here."""
    spans = read_spans(places)
    order = np.lexsort((spans.label, spans.end_s, spans.start_s))
    above = np.where(spans.parent >= 0, spans.start_s[spans.parent], -1.0)
    return [
        [spans.labels[label] for label in spans.label[order]],
        *(column[order].tolist() for column in (spans.start_s, spans.end_s, above)),
    ]


@pytest.fixture(scope="module")
def some_traces(tmp_path_factory: pytest.TempPathFactory) -> tuple[list[Span], Any]:
    """Return the spans of some complete traces, and the table that plain OTLP gives for them."""
    spans = sorted(shop(), key=lambda span: span.trace)[:1500]
    spans = [span for span in spans if span.trace != spans[-1].trace]
    (file := tmp_path_factory.mktemp("traces") / "one.json").write_text(json.dumps(otlp(spans)))
    return spans, table(file)


@pytest.mark.parametrize("how", SAVED)
def test_each_format_gives_the_same_spans(
    how: str, some_traces: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also where a file is larger than what is parsed at once."""
    spans, expected = some_traces
    (tmp_path / "other").write_bytes(SAVED[how](spans))
    monkeypatch.setattr(documents, "CHUNK", 20_000)
    assert table(tmp_path / "other") == expected and len(expected[0]) == len(spans)


def test_formats_mixed_in_a_folder_give_the_same_scenario(tmp_path: Path) -> None:
    for number, how in enumerate(("Jaeger", "Zipkin", "gzip", "Tempo")):
        (tmp_path / f"{number}.json").write_bytes(
            SAVED[how]([span for span in shop() if int(span.trace, 16) % 4 == number])
        )
    (tmp_path / "README.md").write_text("Traces of the shop")
    assert sim.fit(tmp_path).text == clean().text


def test_a_file_that_is_given_twice_counts_once_and_one_that_is_cut_short_is_read(tmp_path: Path) -> None:
    whole = lines(shop())
    (tmp_path / "a.jsonl").write_bytes(whole)
    (tmp_path / "b.jsonl").write_bytes(whole[: len(whole) // 2])
    (tmp_path / "c.jsonl.gz").write_bytes(gzip.compress(whole, 1)[:-9000])
    found = sim.fit(tmp_path)
    assert found.text == clean().text
    assert "came twice" in " ".join(found.notes) and "b.jsonl: ends in the middle" in " ".join(found.notes)
    assert "c.jsonl.gz: ends in the middle" in " ".join(found.notes)


@pytest.mark.usefixtures("all_agreement_runs")
def test_clocks_that_differ_change_nothing() -> None:
    ahead_us = {"stock-1": -40_000, "mailer-1": 900_000}
    found = fit(span.moved(ahead_us.get(span.instance, 0)) for span in shop())
    assert found.services == tuple(replace(service, per_s=pytest.approx(service.per_s)) for service in clean().services)
    assert tree(found)["network"] == tree(clean())["network"]
    assert found.agreements[0].simulated.p50_s == pytest.approx(clean().agreements[0].simulated.p50_s, rel=0.02)
    assert any("clocks of hosts differ by 40 ms" in note for note in found.notes)


def test_starts_in_whole_milliseconds_still_show_the_limit() -> None:
    assert (
        "2 threads"
        in {item.name: item.limit for item in fit(item.moved(-(item.start_us % 1000)) for item in shop()).services}[
            "stock"
        ]
    )


def test_lost_spans_make_no_branches_and_no_entries() -> None:
    lost = np.random.default_rng(1).random(len(shop())) < 0.03
    found = fit(
        span
        for span, is_lost in zip(shop(), lost, strict=True)
        if not is_lost or span.about.get("db.system.name") or span.kind > CLIENT
    )
    assert list(tree(found)["traffic"]) == ["web"] and "choose" not in str(tree(found)["services"]["web"])
    assert rate(found) == pytest.approx(rate(clean()), rel=0.02)


def test_a_recording_that_begins_and_ends_within_requests() -> None:
    found = fit(span for span in shop() if START_US + 5_000_000 < span.end_us < START_US + 20_000_000)
    assert list(tree(found)["traffic"]) == ["web"] and "choose" not in found.text


def test_two_recordings_a_day_apart_have_the_rate_of_each() -> None:
    later = {span.trace for span in shop() if span.start_us > START_US + 14_000_000}
    assert rate(fit(span.moved(86_400_000_000 * (span.trace in later)) for span in shop())) == pytest.approx(
        rate(clean()), rel=0.01
    )


def test_a_proxy_whose_spans_are_missing_is_bridged() -> None:
    found = fit(
        replace(span, parent="f" * 16) if span.service == "stock" and span.kind == SERVER else span for span in shop()
    )
    assert [service.calls for service in found.services] == [service.calls for service in clean().services]


def test_spans_within_spans_count_once() -> None:
    def wrapped(span: Span) -> list[Span]:
        if span.service != "web":
            return [span]
        outer = replace(span, id=f"a{span.id[1:]}")
        middle = replace(span, id=f"b{span.id[1:]}", parent=outer.id, kind=INTERNAL)
        return [outer, middle, replace(span, parent=middle.id)] if span.kind in (SERVER, CLIENT) else [span]

    assert tree(fit(part for span in shop() for part in wrapped(span))) == tree(clean())


@pytest.mark.usefixtures("all_agreement_runs")
def test_servers_without_spans_of_clients_or_kinds() -> None:
    spans = without(shop(), lambda span: span.kind != SERVER)
    found = fit(replace(span, kind=INTERNAL) for span in spans)
    assert [(service.name, service.calls) for service in found.services] == [("web", ("stock",)), ("stock", ())]
    assert "2 threads" in found.services[1].limit
    recorded, simulated = found.agreements[0].recorded, found.agreements[0].simulated
    assert simulated.p50_s == pytest.approx(recorded.p50_s, rel=0.1)  # the wait for a thread counts once


def test_sidecars_are_a_part_of_the_network() -> None:
    def meshed(span: Span) -> list[Span]:
        about = {"upstream_cluster": "inbound|8080||"}
        sidecar = replace(span, id=f"a{span.id[1:]}", service=f"{span.service}.default", about=about)
        return [sidecar, replace(span, parent=sidecar.id)] if span.kind == SERVER else [span]

    assert tree(fit(part for span in shop() for part in meshed(span))) == tree(clean())


def request(number: int, service: str, name: str, kind: int, at_s: float, length_s: float, **about: Any) -> Span:
    start_us = START_US + round(at_s * 1e6)
    about = {key.replace("_", ".", 1): value for key, value in about.items()}
    return Span(
        f"{number + 1:032x}",
        "0" * 15 + "1",
        "",
        service,
        f"{service}-1",
        name,
        kind,
        start_us,
        start_us + round(length_s * 1e6),
        about=about,
    )


def test_health_checks_are_left_out_and_a_cron_job_comes_at_even_times() -> None:
    probes = [request(n, "stock", "GET /healthz", SERVER, 2 + n / 2, 0.001) for n in range(40)]
    jobs = [request(100 + n, "stock", "recount", INTERNAL, 3 + 5 * n, 1.0) for n in range(5)]
    found = fit([*shop(), *probes, *jobs])
    assert tree(found)["traffic"]["recount"] == {"to": "stock-jobs.recount", "arrivals": "constant(0.2/s)"}
    assert "healthz" not in found.text and "Left out: 40 health checks (/healthz)." in found.notes
    assert tree(found)["services"]["stock"]["concurrency"] == {"threads": {"workers": "2"}}


def test_scrapes_are_fitted_with_a_warning_unless_there_is_other_traffic() -> None:
    probes = [request(n, "stock", "GET /metrics", SERVER, 2 + n / 2, 0.001) for n in range(40)]
    messages = [request(100 + n, "stock", "orders process", CONSUMER, 2 + n / 2, 0.01) for n in range(40)]
    assert "metric scrapes (/metrics)" in str(fit(probes).warnings)
    found = fit([*probes, *messages])
    assert "Left out: 40 health checks (/metrics)." in found.notes and "scrapes" not in str(found.warnings)


def test_a_log_with_only_health_checks_gets_a_warning(tmp_path: Path) -> None:
    lines = (f'127.0.0.1 - - [01/Mar/2025:12:00:{n:02} +0000] "GET /healthz HTTP/1.1" 200 2\n' for n in range(40))
    (tmp_path / "access.log").write_text("".join(lines))
    assert "look like health checks" in str(sim.fit(tmp_path / "access.log").warnings)


def test_paths_with_values_are_one_endpoint_and_other_paths_are_not() -> None:
    dice = np.random.default_rng(2)
    paths = {
        "/rooms/oslo": 0.02,
        "/rooms/lima": 0.02,
        "/rooms/search": 0.2,
        "/api/cart": 0.02,
        "/api/users": 0.02,
        "/items/{}?page=2": 0.01,
    }
    spans = [
        request(
            n, "web", "GET", SERVER, at_s, dice.gamma(4, paths[path] / 4), http_method="GET", url_path=path.format(n)
        )
        for n, (at_s, path) in enumerate(
            zip(np.cumsum(dice.exponential(0.05, 900)), dice.choice(list(paths), 900), strict=True)
        )
    ]
    expected = {"get_rooms", "get_rooms_search", "get_api_cart", "get_api_users", "get_items"}
    assert set(tree(fit(spans))["services"]["web"]["endpoints"]) == expected


@pytest.mark.slow
def test_one_service_under_two_names() -> None:
    def renamed(name: str) -> list[Span]:
        return [replace(span, service=name) if span.instance == "web-2" else span for span in shop()]

    for found in (fit(renamed("Web_Service")), fit(renamed("shop-v2"), same={"shop-v2": "web"})):
        assert [service.instances for service in found.services] == [service.instances for service in clean().services]
    with pytest.raises(DsimError, match="did you mean web"):
        fit(shop(), same={"wbe": "stock"})


@pytest.mark.slow
def test_odd_spans_give_a_scenario(tmp_path: Path) -> None:
    """A name that is a number, no instances, spans that are their own ancestors, and too large a fan-out."""
    roots = [request(n, "web", "page", SERVER, n + (n % 3) / 4, 0.1) for n in range(25)]
    spans = [replace(span, instance="") for span in roots]
    spans += [replace(spans[0], id=f"{n + 2:016x}", parent=spans[0].id, kind=CLIENT, name="get") for n in range(1100)]
    spans[1] = replace(spans[1], parent="2" * 16)
    spans.append(replace(spans[1], id="2" * 16, parent=spans[1].id, kind=CLIENT))
    traces = zipkin(spans)
    traces[2][0]["localEndpoint"]["serviceName"] = 7
    (tmp_path / "t.json").write_text(json.dumps(traces))
    found = sim.fit(tmp_path)
    assert "times: 1000" in found.text and "call: web.page" not in found.text
    assert "do not say which instance" in " ".join(found.notes)


def test_names_stay_text() -> None:
    name = "2 käufe\n: [x]\x1b[2J #"
    found = fit(request(n, name, f"/{name}<s>", SERVER, n / 7 + (n % 3) / 20, 0.01) for n in range(30))
    assert "\x1b" not in found.text and len(tree(found)["services"]) == 1 and "<s>" not in found._repr_html_()


def test_services_keep_their_names_where_the_language_has_them() -> None:
    names = {"支付": "支付", "größe": "größe", "2fa": "2fa", "1e5": "_1e5", "True": "_True", "404": "n404"}
    found = fit(request(n, [*names][n % 6], "get", SERVER, n / 7 + (n % 5) / 50, 0.01) for n in range(180))
    assert set(tree(found)["services"]) == set(names.values())


@pytest.mark.slow
def test_sampled_traces_give_the_rate_of_all_requests() -> None:
    spans = simulated(SHOP, "200s", one_in=10)
    silent = [replace(span, state="") for span in spans]
    by_id = [replace(span, trace=f"{span.trace[:16]}{int(span.trace[16:], 16) // 10:016x}") for span in silent]
    by_jaeger = [
        replace(span, about=span.about | {"sampler.type": "probabilistic", "sampler.param": "0.1"}) for span in silent
    ]
    for found in (fit(spans), fit(silent, sampled="10%"), fit(silent, rate="25/s"), fit(by_id), fit(by_jaeger)):
        assert rate(found) == pytest.approx(25.0, rel=0.1) and "poisson" in found.text
        assert found.services[1].limit == "not visible in sampled traces"
    assert rate(fit(silent)) == pytest.approx(2.5, rel=0.1)


def test_tail_sampling_is_reported() -> None:
    lengths_s = np.random.default_rng(4).gamma(2, 0.025, 5000)
    kept = [
        request(n, "web", "page", SERVER, n / 25, length_s)
        for n, length_s in enumerate(lengths_s)
        if length_s > 0.1 or n % 10 == 0
    ]
    assert "just over 100 ms" in fit(kept).warnings[0]
    assert not clean().warnings


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_difference_is_reported_with_where_it_begins() -> None:
    """Both calls of a request are slow together, which the scenario does not know."""
    dice, spans = np.random.default_rng(3), []
    for n, at_s in enumerate(np.cumsum(dice.exponential(0.5, 1500))):
        each_s = 0.2 if dice.random() < 0.03 else 0.005
        spans.append(root := request(n, "web", "page", SERVER, at_s, 6 * each_s + 0.001))
        calls = (request(n, "web", "get", CLIENT, at_s + k * each_s, each_s, db_system="redis") for k in range(6))
        spans += [replace(call, id=f"{k + 2:016x}", parent=root.id) for k, call in enumerate(calls)]
    (agreement,) = fit(spans).agreements
    assert agreement.difference.startswith("p99 is") and "slow together" in agreement.difference


@pytest.mark.parametrize(
    "content, said",
    [
        (b"", "is empty; must be traces"),
        (b"2026-01-01 12:00:00 INFO started\n", "not valid JSON"),
        (b'{"level": "info", "msg": "started"}\n', "keys level, msg, perhaps logs"),
        (b'{"resourceLogs": []}', "OpenTelemetry logs"),
        (b'{"data": [], "errors": null}', "has no spans"),
        (b"\n\x83\x01\n\x1c\n\x1a\x0cservice.name\x12", "Protocol Buffers"),
        (b'{"resourceSpans": [{"scopeSpans": [{"spans": [{"name": "x"}]}]}]}', "missing required field `traceId`"),
        (b"[" * 100_000, "nested more than 500 levels"),
        (lambda: otlp(span for span in shop() if span.trace == shop()[0].trace), "got 1 request, with"),
        (lambda: otlp(span for span in shop() if span.kind == CLIENT), "only spans of clients"),
        (None, "has no files"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_bad_input_gives_a_clear_error(content: Any, said: str, tmp_path: Path) -> None:
    (folder := tmp_path / "traces").mkdir()
    if content is not None:
        (folder / "t.json").write_bytes(json.dumps(content()).encode() if callable(content) else content)
    done = CachingRunner().invoke(app, ["fit", str(folder), "--out", str(tmp_path / "s.yaml")])
    assert done.exit_code == 2 and said in done.stderr and not (tmp_path / "s.yaml").exists()


@pytest.mark.slow
def test_the_command_reads_standard_input_and_keeps_a_file_that_is_there(tmp_path: Path) -> None:
    out = tmp_path / "shop.yaml"
    command = [sys.executable, "-m", "sim", "fit", "-", "--out", str(out)]
    said = subprocess.run(command, input=SAVED["gzip"](shop()), capture_output=True, check=True).stdout.decode()
    assert out.read_text("utf-8") == clean().text.replace("scenario: fitted", "scenario: shop") and "2 threads" in said
    first = clean().assumptions[0]
    assert first.question.startswith("How long does web wait for stock") and f"shop.yaml:{first.line}:" in said
    assert "timeout: none" in out.read_text("utf-8").splitlines()[first.line - 1]
    again = CachingRunner().invoke(app, ["fit", str(out), "--out", str(out)])
    assert again.exit_code == 2 and "--force" in again.stderr
