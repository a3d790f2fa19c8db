"""`on_timeout: cancel`: a caller that stops waiting tells the callee, which stops, as do its own calls.

As gRPC does it: a client whose deadline is over resets the stream, and the server's context is cancelled (gRPC, Core
concepts, "Cancelling an RPC"; net/http does the same when a client closes its connection). Messages take 10 ms.
"""

from typing import Any

import pytest

from tests.engine.test_channels import model_of
from tests.model.nodes.told import run_of

pytestmark = pytest.mark.quick

NODES = {"a": {"zones": ["a"]}, "b": {"zones": ["b"]}}
NETWORK = {"across_zones": {"latency": "10ms"}}


def served(**policy: Any) -> tuple[list[tuple[float, str]], dict[str, tuple[int, int, float]]]:
    """Ends of two requests; and of `web` and `db` how many tasks were ok, cancelled, and how long their cores worked.

    `db` needs 1 s for each; `web`, at its side, only asks it.
    """
    services = {
        "web": {"nodes": "a", "steps": [{"call": "db"}]},
        "db": {"nodes": "b", "concurrency": {"threads": {"workers": 1}}, "cpu": "1s"},
    }
    model = model_of(services, {"web": [0, 100]}, nodes=NODES, network=NETWORK, defaults={"calls": policy})
    run, rows = run_of(model)
    counts = {}
    for name in services:
        outcomes = run.scope("service", name).total.outcomes
        busy_s = next(gauge.busy_cores_mean for gauge in run.gauges if gauge.name == f"{name}-1") * run.duration_s
        counts[name] = (outcomes["ok"], outcomes["cancelled"], round(busy_s, 6))
    return list(zip((rows["end_s"] * 1000.0).round(6), rows["outcome"], strict=True)), counts


def test_without_cancellation_work_continues_after_the_timeout() -> None:
    ends, counts = served(timeout="200ms")
    assert ends == [(200, "error"), (300, "error")]
    assert counts["db"] == (2, 0, 2.0)


@pytest.mark.parametrize("patience", ["timeout", "deadline"])
def test_work_stops_when_the_cancellation_arrives(patience: str) -> None:
    """The first runs from 10 to 210, the second, which waited for the worker, from there to 310."""
    ends, counts = served(**{patience: "200ms", "on_timeout": "cancel"})
    assert ends == [(200, "error"), (300, "error")]
    assert counts["db"] == (0, 2, 0.3)
