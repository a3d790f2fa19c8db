"""Disks: large operations are split into blocks, and IOPS let accesses overlap."""

import pytest

from tests.validation.links.runs import mean_s, run

DISK = """
run: {duration: 12s, warmup: 1s}
nodes: {db: {cores: 4, disk: {access: 100us, throughput: 500MB/s}}}
services:
  api: {nodes: db, steps: [{disk: 4kB}]}
  dump: {nodes: db, steps: [{disk: 5GB}]}
traffic:
  users: {to: api, arrivals: poisson(50/s), timeout: 1s}
  backup: {to: dump, arrivals: {once: 1s}}
"""
VOLUME = {"nodes.db.disk": {"access": "1ms", "throughput": "125MB/s", "iops": 3000}, "traffic.backup": None}


@pytest.mark.parametrize("iops", [None, 20_000])
def test_a_large_read_delays_small_ones_by_one_block(iops):
    finished = run(DISK, {"nodes.db.disk.iops": iops} if iops else {})
    users = finished.scope("source", "users")
    assert users.cohort.outcomes["ok"] == users.cohort.offered
    assert users.latency.max_s < 2**20 / 500e6 + 5e-4
    assert mean_s(finished, "backup") == pytest.approx(10.0 + 50 * 10 * (5e-5 if iops else 1.08e-4), rel=0.002)


def test_below_its_iops_a_volume_is_m_d_1_plus_its_latency():
    """At a load of 2/3, M/D/1 waits for one service time, which is 1 / 3000 s."""
    finished = run(DISK, VOLUME | {"traffic.users.arrivals": "poisson(2000/s)"})
    assert mean_s(finished, "users") == pytest.approx(1e-3 + 4e3 / 125e6 + 1 / 3000, rel=0.03)


@pytest.mark.parametrize("size, per_s", [("4kB", 3000), ("100kB", 1250)])
def test_a_volume_saturates_at_its_iops_or_its_throughput(size, per_s):
    users = {"traffic.users.arrivals": {"closed": {"users": 50, "think": "0s"}}, "services.api.steps": [{"disk": size}]}
    assert run(DISK, VOLUME | users).scope("source", "users").throughput_per_s == pytest.approx(per_s, rel=0.001)


def test_a_cancelled_read_frees_the_disk():
    second = {"to": "dump", "arrivals": {"once": "1s"}, "timeout": "2s", "on_timeout": "cancel"}
    finished = run(DISK, {"traffic.users": None, "traffic.second": second})
    assert mean_s(finished, "backup") == pytest.approx(11.0, abs=0.01)
