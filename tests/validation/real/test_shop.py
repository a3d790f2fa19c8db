"""A real shop, fitted from four minutes of traces, and predicted at loads and settings that the traces do not cover."""

from functools import cache
from pathlib import Path

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.importers.fitting.fit import Fit

pytestmark = pytest.mark.slow

MEASURED_MS = {
    "as recorded": ({}, (98.5, 85.2, 313.7), (199.2, 182.3, 499.7)),
    "twice the load": ({"run.load": "200%"}, (108.2, 97.0, 338.1), (214.1, 193.9, 535.9)),
    "half the threads": (
        {"services.stock.concurrency.threads.workers": "2"},
        (134.7, 111.8, 436.2),
        (239.2, 216.8, 618.1),
    ),
}
"""What users saw of `GET /` and `POST /orders`: mean, p50 and p99."""
AS_IT_RAN = {
    "run.duration": "150s",
    "services.front.concurrency": "{threads: {workers: 64}}",
    "services.front.calls.stock.timeout": "1s",
    "traffic.get_root.timeout": "10s",
    "traffic.post_orders.timeout": "10s",
}


@cache
def shop() -> Fit:
    return sim.fit(Path(__file__).parents[3] / "scenarios" / "traces" / "shop.jsonl.zst")


def test_the_threads_of_stock_are_the_limit_long_before_the_cpu_of_front() -> None:
    limits = {service.name: service.limit.split(", ") for service in shop().services if "utilization" in service.limit}
    assert limits.keys() == {"front", "stock"} and limits["stock"] == ["4 threads", "32 % utilization"]
    assert limits["front"][0] == "1 core" and float(limits["front"][1].split()[0]) < 12
    assert shop().assumptions[0].question == "How long does front wait for stock, and does it retry?"
    assert (
        not shop().warnings
        and not shop().scenario.notes
        and len(shop().text.partition("\nunknowns:")[0].splitlines()) < 70
    )


@pytest.mark.parametrize("case", MEASURED_MS)
def test_latencies_are_predicted(case: str) -> None:
    changes, *measured = MEASURED_MS[case]
    results = sim.run(shop().changed(changes | {"run.duration": "30min"}), workers=1)
    for source, real in zip(("get_root", "post_orders"), measured, strict=True):
        foretold = [
            1e3 * results._estimates("baseline", source)[f"latency_{statistic}_s"].value
            for statistic in ("mean", "p50", "p99")
        ]
        assert foretold[:2] == pytest.approx(real[:2], rel=0.10) and foretold[2] == pytest.approx(real[2], rel=0.15)


def test_the_shop_may_collapse_at_triple_load_and_disabling_retries_fixes_that() -> None:
    """Of six real runs at 56 and 60 requests a second, two never came back."""

    def at_58(retry: str) -> sim.Results:
        changes = AS_IT_RAN | {"run.load": "286%", "services.front.calls.stock.retry": retry}
        return sim.run(shop().changed(changes), replications=24, workers=1)

    twice, once = remarks_on(at_58("{attempts: 2, backoff: none}"), "baseline"), at_58("none")
    assert 2 <= int(twice.alerts[0].split()[1]) <= 16 and "ends overloaded" in twice.alerts[0]
    assert remarks_on(once, "baseline").stuck is None and once._measured("baseline")["availability"].value > 0.98
