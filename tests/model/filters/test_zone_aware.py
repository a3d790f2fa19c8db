"""Envoy's zone-aware routing: the example in its source (load_balancer_impl.cc), and a cluster."""

from collections.abc import Sequence

import numpy as np
import pytest

from sim.engine import simulate
from sim.model.filters.kubernetes import ZONES
from sim.model.filters.zone_aware import ZoneAware
from sim.scenario import load_text
from tests.model.filters.by_hand import ByHand
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def shares(home: int, callers: Sequence[float], counts: Sequence[int], dead: int = 0, **values: float) -> list[float]:
    """Which part of a client's calls goes to each zone, or 1 to each if it uses all. The last servers are dead."""
    zones = [zone for zone, count in enumerate(counts) for _ in range(count)]
    padded = [*callers, *[0.0] * (ZONES - len(callers))]
    client = ByHand(ZoneAware, len(zones), home=home, callers=padded, **values)
    for server, zone in zip(client.servers, zones, strict=True):
        server.cluster_zone = zone
    found, listed = np.zeros(len(counts)), list(range(len(zones)))
    for seed in np.random.default_rng(1).integers(1 << 62, size=1000, dtype=np.uint64):
        room = [*listed]
        count = client.ask("candidates", view=listed[: len(listed) - dead], room=room, seed=seed, now=1.0)
        found[sorted({zones[place] for place in room[:count]})] += 0.001
    return found.tolist()


def check_shares() -> None:
    """40, 40 and 20 % of the callers are in zones with 25, 50 and 25 % of the servers."""
    callers, servers = (0.4, 0.4, 0.2), (2, 4, 2)
    assert shares(0, callers, servers) == pytest.approx([0.625, 0.25, 0.125], abs=0.05)
    assert shares(1, callers, servers) == pytest.approx([0.0, 1.0, 0.0])
    assert shares(0, callers, (0, 4, 4)) == pytest.approx([0.0, 0.25, 0.75], abs=0.05)


def check_when_it_does_nothing() -> None:
    """With 5 servers, with callers or servers in one zone, and in panic."""
    everywhere = pytest.approx([1.0, 1.0])
    assert shares(0, (0.5, 0.5), (2, 3)) == everywhere
    assert shares(0, (0.5, 0.5), (2, 3), servers=5) != everywhere
    assert shares(0, (1.0, 0.0), (3, 3)) == everywhere
    assert shares(0, (0.5, 0.5), (0, 6)) == pytest.approx([0.0, 1.0])
    assert shares(0, (0.5, 0.5), (7, 7), dead=8) == everywhere


def check_all() -> None:
    check_shares()
    check_when_it_does_nothing()


def test_a_zone_keeps_as_many_calls_as_its_servers_can_take() -> None:
    check_shares()


def test_small_clusters_use_all_zones() -> None:
    check_when_it_does_nothing()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("_draw_zone", "uniform(seed, 0) * client.callers[home]", "uniform(seed, 0)"),
        ("_draw_zone", "left >= 0.0", "chosen == home"),
        ("_measure_zones", "len(view) < client.servers", "False"),
        ("ZoneAware.candidates", "len(view) < client.panic * len(peers)", "False"),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    with (
        planted(Mutant("sim.model.filters.zone_aware", function, right, wrong)),
        pytest.raises(AssertionError),
    ):
        check_all()


def test_a_cluster() -> None:
    """Two of three callers are in zone a, with half of the servers: a quarter of its calls leaves it, and none of b."""
    text = """
    scenario: s
    run: {duration: 30s, warmup: 0s, replications: 1}
    nodes: {a: {count: 5, zones: [a]}, b: {count: 4, zones: [b]}}
    network: {across_zones: {latency: 10ms}}
    services:
      api: {nodes: [a, b], instances: 6, io: 1ms}
      web: {nodes: [a, b], instances: 3, steps: [{call: api}], calls: {api: {locality: zone_aware}}}
    traffic: {users: {to: web, arrivals: constant(300/s)}}
    """
    run = simulate(load_text(text, "s.yaml").resolve("baseline"))
    crossed = (run.scope("source", "users").latency.mean_s - 0.001) / 0.02
    assert crossed == pytest.approx(2 / 3 * 1 / 4, abs=0.02)
