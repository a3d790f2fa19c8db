"""Recordings whose load or mix changes: the backtest, and arrivals that are not taken for bursts."""

import numpy as np
import pytest

from sim.ui.report.commands.fit import forecast
from tests.importers.fitting.recorded import fit, simulated, tree
from tests.importers.monitoring.written import NOW_S, fitted

WEB = "services: {web: {cores: 1, cpu: {lognormal: {mean: 20ms, cv: 0.5}}%s}}\n"
RISING = "traffic: {users: {to: web, arrivals: {steps: [{at: 0s, rate: 15/s}, {at: 90s, rate: 30/s}]}}}"


def test_the_quiet_period_predicts_the_busy_one() -> None:
    found = fit(simulated(WEB % "" + RISING, "150s"))
    assert (found.backtest.quiet_per_s, found.backtest.busy_per_s) == pytest.approx((15, 30), rel=0.08)
    p50, _ = found.backtest.predictions
    assert p50.recorded > 0.03 and abs(p50.relative_error) < 0.3
    assert f"{100 * p50.relative_error:+.0f} %" in forecast(found)[1]
    assert float(tree(found)["recorded"]["peak"].removesuffix("/s")) == pytest.approx(30, rel=0.08)


def test_the_backtest_reports_what_the_quiet_period_cannot_foresee() -> None:
    text = "services: {web: {io: exponential(20ms)}}\n" + RISING
    slower = "\nfailures: {busy: {at: 90s, for: 60s, slow: web, factor: 0.333}}"
    p50, _ = fit(simulated(text + slower, "150s")).backtest.predictions
    assert p50.relative_error == pytest.approx(-2 / 3, abs=0.1)


def test_a_steady_load_has_no_backtest() -> None:
    found = fit(simulated(WEB % "" + "traffic: {users: {to: web, arrivals: poisson(15/s)}}"))
    assert found.backtest is None and len(forecast(found)) == 1


def test_a_mix_that_changes_is_no_burst_and_real_bursts_are() -> None:
    def arrivals(first: str) -> str:
        text = "services: {web: {endpoints: {a: [{io: 1ms}], b: [{io: 2ms}]}}}\n"
        text += f"traffic:\n  a: {{to: web.a, arrivals: {first}}}\n"
        return str(tree(fit(simulated(text + "  b: {to: web.b, arrivals: poisson(5/s)}")))["traffic"]["a"]["arrivals"])

    assert arrivals("{steps: [{at: 0s, rate: 30/s}, {at: 25s, rate: 2/s}]}").startswith("poisson")
    assert "renewal" in arrivals("{renewal: {gap: {gamma: {mean: 50ms, cv: 2.5}}}}")


def counters(step_s: float, rates: np.ndarray, busy: np.ndarray) -> str:
    lines = [
        f'{name}{{job="web"}} {total} {1000 * (NOW_S + step_s * at):.0f}'
        for name, values in (("http_requests_total", rates), ("process_cpu_seconds_total", busy))
        for at, total in enumerate(step_s * np.cumsum([0, *values]))
    ]
    return "\n".join(lines) + "\n"


def test_short_metrics_give_one_rate_as_traces_do_and_a_backtest_of_the_cpu(tmp_path) -> None:
    rates = np.repeat([10.0, 30.0], 12)
    found = fitted(tmp_path, counters(5.0, rates, 0.02 * rates))
    assert tree(found)["traffic"]["users"]["arrivals"] == "poisson(20/s)" and "run.load=150%" in " ".join(found.notes)
    (cpu,) = found.backtest.predictions
    assert (cpu.recorded, cpu.predicted) == pytest.approx((0.6, 0.6))
