"""The analysis says that it leaves out slow start wherever a run may show it."""

import pytest

from sim.scenario import load_text
from sim.scenario.analysis.operational import explain

DOWNLOAD = """\
scenario: s
network: {same_zone: {latency: 5ms}}
services: {api: {zone: a, cpu: 1ms}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(1/s)}}
"""


@pytest.mark.parametrize("size, is_named", [("1MB", True), ("1kB", False)])
def test_slow_start_is_named_without_a_bandwidth(size: str, is_named: bool) -> None:
    model = load_text(DOWNLOAD, "s.yaml", {"services.api.response": size}).resolve("baseline")
    assert any("slow start" in sentence for sentence in explain(model).limits) == is_named
