"""For a fault that affects nothing, the answer says so first and suggests a correction."""

import pytest

import sim
from sim.answer.findings.remarks import remarks_on

TEXT = """
scenario: s
run: {duration: 20s, warmup: 1s, replications: 1}
nodes: {data: {disk: {access: 1ms}}}
services:
  shop: {steps: [{cpu: 1ms}, {call: payment}]}
  payment: {io: 20ms}
  log: {nodes: data, steps: [{disk: 4kB}]}
traffic:
  users: {to: shop, arrivals: constant(20/s)}
  robots: {to: log, arrivals: {steps: {steps: [{at: 15s, rate: 9/s}]}}}
failures: {late: {at: 5s, for: 5s, FAULT}}
"""


@pytest.mark.parametrize(
    "fault, said",
    [
        (
            "slow: payment-host-1, factor: 0.1",
            "payment only waits there. To slow every operation of payment, write slow: payment",
        ),
        ("slow: shop-host-1, factor: 0.1", ""),
        ("slow: payment, factor: 0.1", ""),
        ("slow_disk: data, factor: 0.1", "nothing used the disk of data-1 meanwhile"),
        ("crash: payment-1", ""),
    ],
)
def test_a_fault_without_effect_is_reported(fault: str, said: str) -> None:
    results = sim.run(sim.load_text(TEXT.replace("FAULT", fault), "s.yaml"))
    alerts = [alert for alert in remarks_on(results, "baseline").alerts if alert.startswith("“late”")]
    assert bool(alerts) == bool(said)
    assert all(alert.endswith(said) for alert in alerts)
