"""A traffic class or endpoint that suffers is named by run, compare and the page, whatever the total says."""

import io
import re
from collections.abc import Callable
from functools import cache

import pytest
from rich.console import Console

import sim
from sim.answer import Overview, verdicts
from sim.experiment import Results
from sim.experiment.verdicts.robustness import overall_verdict
from sim.ui.page.content.difference import change_verdict
from sim.ui.page.content.evidence import evidence_json
from sim.ui.page.content.headline import StateResults
from sim.ui.report import comparison_document, print_comparison, print_summary, results_html

PROVIDER = """
scenario: provider
run: {duration: 1min, replications: 3}
services:
  web: {endpoints: {browse: [{cpu: 1ms}], buy: [{call: psp}]}, calls: {psp: {timeout: 2s}}}
  psp: {io: {p50: 600ms, p99: 3s}}
traffic:
  fans: {to: {web.browse: 99.5%, web.buy: 0.5%}, arrivals: poisson(400/s), slo: {latency: 400ms}}
"""
NOISY_TENANT = """
scenario: noisy-tenant
run: {duration: 10min, warmup: 10s, replications: 3}
stores: {jobs: {rabbitmq: {queues: {builds: {}}}}}
services:
  api: {steps: [{publish: jobs.builds}]}
  worker: {concurrency: {threads: {workers: 4}}, io: exponential(1s), consume: {jobs.builds: {prefetch: 4}}}
traffic:
  big: {to: api, arrivals: {every: {period: 1h, at: 1min, requests: 1000, within: 1s}}, key: uniform(1)}
  small: {to: api, arrivals: poisson(0.5/s), key: uniform(1000)}
variants:
  fifo: {}
  fair:
    services:
      worker: {consume: {jobs.builds: {prefetch: 2000}}, limit: {fair_queues: {by_key: true, hand: 1, length: 2000}}}
"""
MIX = """
scenario: mix
run: {duration: 20s, warmup: 0s, replications: 4}
services:
  web: {endpoints: {read: [{io: 5ms}, {fail: 0%}], write: [{io: 5ms}, {fail: 20%}]}}
traffic: {users: {to: {web.read: 90%, web.write: 10%}, arrivals: poisson(100/s)}}
variants:
  before: {}
  after: {services: {web: {endpoints: {read: [{io: 5ms}, {fail: 2.2%}], write: [{io: 5ms}, {fail: 0%}]}}}}
"""


@cache
def run(text: str, *changes: str) -> Results:
    return sim.run(sim.load_text(text, "s.yaml", changes), workers=1)


def shown_flows(results: Results) -> list[str]:
    return [flow.label for flow in Overview(results).flow_rows.flows]


def printed(write: Callable[[Console], None]) -> list[str]:
    buffer = io.StringIO()
    write(Console(file=buffer, width=110))
    return [line for line in buffer.getvalue().splitlines() if line.strip()]


def test_a_run_names_the_endpoint_wherever_it_is_shown() -> None:
    results = run(PROVIDER)
    for shown in ("\n".join(printed(lambda console: print_summary(results, console))), results_html(results)):
        assert "fans → web.buy" in shown and "Worst hit" not in shown
    assert "fans → web.buy" in str(evidence_json(results, None))


def test_an_endpoint_without_an_objective_is_named_if_the_percentiles_hide_it() -> None:
    results = run(PROVIDER, "traffic.fans.slo=null", "services.psp.io=1.5s", "run.duration=10s")
    assert shown_flows(results) == ["fans", "fans → web.buy"]


def test_no_endpoint_is_named_if_all_perform_alike() -> None:
    alike = MIX.replace("fail: 0%", "fail: 20%").partition("variants:")[0]
    assert shown_flows(run(alike)) == ["users"]


def test_a_fair_queue_is_a_trade_off_and_a_lower_percentile_shows_its_gain() -> None:
    """An independent SimPy model gives a p95 of 221 s without fair queueing, and of 3.3 s with it."""
    results = run(NOISY_TENANT)
    comparison = results.compare()
    first = verdicts(comparison)[0]
    times = re.match(r"p95 until all work is done for “small” falls from (\d+) s to (\d\.\d+) s", first.text)
    assert first.meaning == "trade-off" and times
    assert float(times[2]) == pytest.approx(3.3, rel=0.3) and float(times[1]) == pytest.approx(221, rel=0.15)
    assert overall_verdict(comparison, "fair") == "trade-off"
    assert comparison_document(results, comparison)["comparison"]["verdicts"][0]["meaning"] == "trade-off"
    on_page = change_verdict(
        StateResults(results.only(["fifo"])), StateResults(results.only(["fair"])), "fair queueing"
    )
    assert (on_page["verdict"], on_page["text"]) == (first.meaning, comparison.overall["fair"].text)
    assert on_page["text"].startswith(times[0]) and re.search(", but .* rises", on_page["text"])
    assert any((cell.flow, cell.state) == ("big", "worse") for cell in comparison.overall["fair"].cells)


def test_a_trade_off_between_endpoints_is_found_though_the_total_stays() -> None:
    results = run(MIX)
    lines = printed(lambda console: print_comparison(results, results.compare(), console))
    assert any(line.startswith("trade-off  after ") for line in lines)
    assert re.search(r"web.write +throughput .*\n +errors .* better", text := "\n".join(lines))
    assert re.search(r"web.read +throughput .*\n +errors .* worse", text)
    assert (
        change_verdict(StateResults(results.only(["before"])), StateResults(results.only(["after"])), "")["verdict"]
        == "trade-off"
    )


def test_tables_show_the_latency_of_successful_requests_beside_the_failures() -> None:
    results = run(MIX)
    lines = printed(lambda console: print_comparison(results, results.compare(), console))
    assert any(re.fullmatch(r" *p99_ok( +5\.0\d* ms){2} *", line) for line in lines)
    of_all = next(filter(None, (re.match(r" *errors +(\S+) % +(\S+) %", line) for line in lines)))
    failed = [100 * results._measured(variant)["errors"].value for variant in results.variants]
    assert list(map(float, of_all.groups())) == pytest.approx(failed, rel=0.05)
    full = printed(lambda console: print_comparison(results, results.compare(), console, full=True))
    assert any(re.fullmatch(r" *errors( +\S+ ±\S+ %){2}.*", line) for line in full)
    assert "∞" not in "".join(lines) and any("ok: of successful requests only" in line for line in lines)
    assert results._measured("before")["latency_p99_s"].value == float("inf")
