"""The examples agree with the closed forms for conflicts, clocks, chains, broadcasts and a leader's capacity."""

import math
from itertools import permutations
from statistics import NormalDist

import pytest

import sim
from scenarios.protocols.broadcast import Flooding
from scenarios.protocols.conflicts import GrowOnlyCounter, LastWriteWins
from scenarios.protocols.replication import Chain, PrimaryBackup
from sim.workloads import Broadcast, Counter, KeyValue


def lab(process, members, latency, workload, *, rate=10, duration="2s", **service):
    system = sim.System(
        "lab",
        run={"duration": duration, "warmup": "0s", "replications": 1},
        network={"same_zone": {"latency": latency}},
    )
    system.nodes("data", count=members, cores=1, disk={"fsync": "0s", "access": "0s"})
    system.service("kv", instances=members, nodes="data", process=process, **service)
    system.traffic("clients", to="kv", arrivals=f"poisson({rate}/s)", balance="random", workload=workload)
    return system


def measured(system):
    return sim.run(system, workers=1).summary().iloc[0]


class VectorClock(GrowOnlyCounter):
    async def add(self, amount):
        await super().add(amount)
        return self.state


class Concurrency(Counter):
    def check_ordered(self, history):
        clocks = [one.result for one in history if one.endpoint == "add"]
        for index, clock in enumerate(clocks):
            for other in clocks[max(index - 10, 0) : index + 10]:
                if any(clock[name] < other[name] for name in clock) and any(
                    clock[name] > other[name] for name in clock
                ):
                    yield "neither write knew of the other"
                    break


@pytest.mark.slow
@pytest.mark.parametrize("leaders", [2, 4])
def test_the_share_of_concurrent_writes(leaders):
    row = measured(lab(VectorClock(repair_s=1e6), leaders, "100ms", Concurrency(reads=0), rate=2, duration="3000s"))
    share = row.ordered_violations / (row.throughput_per_s * 3000)
    assert share == pytest.approx(1 - math.exp(-2 * 2 * 0.1 * (leaders - 1) / leaders), abs=0.02)


@pytest.mark.slow
def test_a_later_write_loses_to_a_faster_clock():
    """The offsets are the quantiles of a normal distribution, and each pair of leaders writes one deviation apart."""
    count, deviation_s = 24, 0.01
    pairs = list(permutations(range(1, count + 1), 2))
    script = "; ".join(
        f"{1 + 0.1 * index + gap_s:.3f}s c1@kv-{leader} add(1)"
        for index, pair in enumerate(pairs)
        for leader, gap_s in zip(pair, (0, deviation_s), strict=True)
    )
    system = lab(LastWriteWins(repair_s=1e6), count, "1ms", Counter(script=script), duration="60s")
    for number in range(1, count + 1):
        offset_s = NormalDist(0, deviation_s).inv_cdf((number - 0.5) / count)
        system.failure(f"offset {number}", clock_jump=f"data-{number}", by=f"{offset_s:.9f}s", at="0s")
    share = measured(system).lost_updates / count**2  # a leader never loses to itself
    assert share == pytest.approx(NormalDist().cdf(-1 / math.sqrt(2)), abs=0.01)


@pytest.mark.parametrize("members", [3, 5, 8])
def test_a_chain_takes_one_delay_for_each_member_and_a_primary_four_in_all(members):
    for process, delays, messages in (Chain, members + 1, members + 1), (PrimaryBackup, 4, 2 * members):
        row = measured(lab(process, members, "10ms", KeyValue(script="1s c1@kv-2 write(0, 1)")))
        assert row.latency_mean_s == pytest.approx(delays * 0.01, rel=0.01)
        assert row.messages_per_operation == messages


@pytest.mark.parametrize("columns, links", [(25, 24), (5, 40)])
def test_flooding_sends_twice_the_links_less_those_of_a_tree(columns, links):
    row = measured(lab(Flooding(columns=columns), 25, "10ms", Broadcast(script="1s c1@kv-7 broadcast(1)")))
    assert (row.messages_per_operation, row.lost_updates) == (2 * links - 25 + 1, 0)


@pytest.mark.slow
@pytest.mark.parametrize("members", [2, 5])
def test_the_capacity_of_a_leader_follows_from_its_messages(members):
    """The primary receives each read, and its share of the clients' requests."""
    system = lab(PrimaryBackup, members, "1ms", KeyValue(), duration="10s", cpu="2ms")
    users = {"closed": {"users": 80, "think": "exponential(100ms)"}}
    system.traffic("clients", to="kv", arrivals=users, workload=KeyValue(reads=1))
    assert measured(system).throughput_per_s == pytest.approx(1 / (0.002 * (1 + 1 / members)), rel=0.05)
