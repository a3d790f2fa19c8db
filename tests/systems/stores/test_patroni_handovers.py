"""Patroni's store with three members, and its graceful shutdown."""

from typing import Any

import pytest

import sim

WRITES_PER_S = 10


def failed_s(failure: dict[str, Any], **postgres: Any) -> list[float]:
    """Return for how long writes fail in each of four runs."""
    scenario = {
        "scenario": "patroni",
        "run": {"duration": "150s", "warmup": "0s", "replications": 4},
        "nodes": {"data": {"zones": ["a", "b"]}, "etcd": {"zones": ["a", "b", "c"]}},
        "stores": {"db": {"postgres": {"nodes": "data", "dcs_nodes": "etcd", **postgres}}},
        "traffic": {"users": {"to": "db.write", "arrivals": f"constant({WRITES_PER_S}/s)", "timeout": "500ms"}},
        "failures": {"loss": {"at": "25s", **failure}},
    }
    failed = sim.run(sim.load(scenario), workers=1).select(source="users").table("failed", each=True)
    return list(failed.value / WRITES_PER_S)


@pytest.mark.parametrize("member", [1, 2, 3])
@pytest.mark.parametrize("kind, target", [("crash", "etcd"), ("crash", "db-dcs"), ("pause", "db-dcs")])
def test_the_loss_of_one_of_three_members_fails_no_write(kind: str, target: str, member: int) -> None:
    assert failed_s({kind: f"{target}-{member}", "for": "100s"}, synchronous="on") == [0.0] * 4


def test_the_loss_of_a_zone_with_the_primary_and_a_member_is_one_failover() -> None:
    """The lock expires after 20 to 30 s. The replica may wait 3.3 s for the dead member, and 2 s for the primary."""
    assert all(25.0 < seconds < 42.0 for seconds in failed_s({"outage": {"zone": "a"}}))


@pytest.mark.parametrize("synchronous", ["on", "off"])
def test_a_primary_that_shuts_down_hands_over_its_lock(synchronous: str) -> None:
    """Only two checks of HAProxy remain, 3 s apart."""
    restart = {"restart": "db-1", "graceful": True, "for": "60s"}
    assert all(3.0 <= seconds < 7.0 for seconds in failed_s(restart, synchronous=synchronous))


def test_a_synchronous_standby_that_shuts_down_blocks_no_commit() -> None:
    """Patroni's docs/replication_modes.rst: shutting a standby down causes no interruption of commits."""
    assert failed_s({"restart": "db-2", "graceful": True, "for": "60s"}, synchronous="on") == [0.0] * 4
