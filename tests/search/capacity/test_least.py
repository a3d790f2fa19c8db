"""The search for the smallest sufficient size, in systems where the answer is known."""

import pytest

import sim
from sim.core.errors import DsimError

POOL = """
scenario: pool
run: {duration: 60s, warmup: 10s, replications: 3}
services: {api: {instances: 1, cpu: exponential(10ms)}}
traffic: {users: {to: api, arrivals: poisson(250/s)}}
"""


@pytest.mark.usefixtures("short_confirmations")
def test_the_search_finds_as_many_instances_as_the_work_needs() -> None:
    """2.5 cores are asked for. Each of n instances is an M/M/1 queue under processor sharing: a mean of 60 ms with 3,
    27 ms with 4 and 20 ms with 5."""
    found = sim.least(sim.load_text(POOL, "pool.yaml"), "mean < 30ms", "services.api.instances=1..60", workers=1)
    assert found.enough is not None and found.last_insufficient_value is not None
    assert (found.enough.value, found.last_insufficient_value.value) == ("4", "3")
    assert len(found.tried) <= 7
    assert found.sentences[0] == "services.api.instances: 4 is enough for mean < 30ms"
    assert "CPU of api" in found.sentences[1]


def test_the_search_reports_when_no_size_is_sufficient() -> None:
    """The work alone takes 10 ms."""
    found = sim.least(sim.load_text(POOL, "pool.yaml"), "mean < 5ms", "services.api.instances=3..9", workers=1)
    assert found.enough is None
    assert found.sentences[0] == "services.api.instances: even 9 is not enough for mean < 5ms"


def test_a_claim_that_cannot_be_read_is_refused() -> None:
    with pytest.raises(DsimError, match="claim: "):
        sim.least(sim.load_text(POOL, "pool.yaml"), "p99", "services.api.instances=3..9")
