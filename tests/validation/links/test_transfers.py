"""Transfers and small messages on one path, against closed forms and the recordings in `real/data/links.json`."""

import math
from itertools import pairwise

import numpy as np
import pytest

from sim.kernel.state.link_tables import MAX_TRANSFERS
from tests.validation.links.runs import (
    BUFFER_BYTES,
    BYTES_PER_S,
    FIRST_WINDOW_BYTES,
    LINK,
    mean_s,
    results,
    run,
    simulation,
    utilizations,
)

TRANSPORTS = ["ideal", "tcp"]
ALONE = {"traffic.users": None}
BACKUP_S = 200e6 / BYTES_PER_S
WAN = {f"{LINK}.latency": "50ms", f"{LINK}.buffer": "2MB", **ALONE}


@pytest.mark.quick
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_calls_beside_a_backup_wait_for_the_buffer_at_most(transport):
    requests = results(changes={"network.transport": transport}).requests()
    users = requests[requests.source == "users"]
    during = users[users.intended_s.between(11.0, 25.0)]
    round_trips = 2 if transport == "tcp" else 1  # some calls open a connection
    assert (users.outcome == "ok").all()
    assert during.latency_s.median() > 0.5 * BUFFER_BYTES / BYTES_PER_S
    assert during.latency_s.max() < round_trips * (BUFFER_BYTES / BYTES_PER_S + 1e-3)
    assert users[users.intended_s > 27.0].latency_s.max() < 1e-3


def test_a_thousand_transfers_delay_a_call_no_longer_than_one():
    crowd = {"traffic.backup.arrivals": {"closed": {"users": 1000, "think": "0s"}}, "run.drain": "1s"}
    requests = results(changes=crowd | {"run.duration": "10s"}).requests()
    users = requests[(requests.source == "users") & (requests.intended_s > 1.0)]
    assert len(users) > 300 and users.latency_s.max() < BUFFER_BYTES / BYTES_PER_S + 1e-3


@pytest.mark.quick
@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("on_timeout", ["cancel", "abandon"])
def test_a_transfer_that_is_given_up_frees_the_link(transport, on_timeout):
    changes = {"traffic.backup.timeout": "500ms", "traffic.backup.on_timeout": on_timeout, **ALONE}
    finished = run(changes=changes | {"network.transport": transport})
    assert utilizations(finished)["a → b"] == pytest.approx(0.5 / 60.0, rel=0.01)


@pytest.mark.quick
@pytest.mark.parametrize("share", [0.2, 0.8])
def test_small_messages_take_their_share_from_a_transfer(share):
    changes = {"traffic.users.arrivals": f"constant({share * BYTES_PER_S / 5000}/s)", "services.api.request": "5kB"}
    finished = run(changes=changes | {"services.blob.request": "20MB", "run.duration": "20s"})
    assert mean_s(finished, "backup") == pytest.approx(20e6 / BYTES_PER_S / (1.0 - share), rel=0.02)


def test_the_cost_of_a_transfer_does_not_grow_with_its_bytes():
    def events(size, transport):
        changes = {"services.blob.request": size, "network.transport": transport, "run.drain": "30h", **WAN}
        return run(changes=changes).events

    assert all(events("1TB", transport) <= events("200MB", transport) < 30 for transport in TRANSPORTS)
    assert events("50MB", "ideal") < 30
    assert events("100MB", "tcp") == events("10MB", "tcp")  # their slow start is sent as packets


@pytest.mark.parametrize("transport", ["ideal", "udp"])
@pytest.mark.parametrize("setting", ["idle", "distant", "beside a backup", "loaded"])
def test_nothing_jumps_at_the_size_where_transfers_begin(setting, transport):
    def latency_s(size):
        changes = {"services.api.request": f"{size}B", "network.transport": transport, "run.duration": "10s"}
        changes |= {
            "idle": {"traffic.backup": None},
            "distant": {"traffic.backup": None, f"{LINK}.latency": "50ms"},
            "beside a backup": {"traffic.backup.arrivals.once": "0s"},
            "loaded": {"traffic.backup": None, "traffic.users.arrivals": "poisson(650/s)"},
        }[setting]
        return mean_s(run(changes=changes), "users")

    edge = FIRST_WINDOW_BYTES if transport == "ideal" else 14_720
    for smaller, larger in pairwise(map(latency_s, (edge - 20, edge, edge + 1, edge + 20))):
        assert larger == pytest.approx(smaller, rel=0.01)


@pytest.mark.parametrize("sizes", ["2MB", "exponential(2MB)"])
def test_poisson_transfers_are_processor_sharing(sizes):
    """In M/G/1-PS the mean sojourn is S / (1 - load), whatever the distribution. FIFO would give 0.65 of it for 2MB."""
    load, service_s = 0.7, 2e6 / BYTES_PER_S
    changes = {"traffic.backup.arrivals": f"poisson({load / service_s}/s)", "services.blob.request": sizes, **ALONE}
    changes |= {"run.duration": "4000s", "run.window": "100s"}
    means_s = [mean_s(run(changes=changes, replication=number), "backup") for number in range(8)]
    error_s = np.std(means_s, ddof=1) / math.sqrt(len(means_s))
    assert error_s < 0.02 * np.mean(means_s)
    assert np.mean(means_s) == pytest.approx(service_s / (1.0 - load), abs=4.0 * error_s)


def at_load(size_bytes, load):
    """Return the users of a link of 10 Mbit/s with the default buffer, and the sending time of a message."""
    sending_s = size_bytes / 1.25e6
    changes = {f"{LINK}.bandwidth": "10Mbps", f"{LINK}.buffer": None, "traffic.backup": None, "run.duration": "600s"}
    changes |= {"services.api.request": f"{size_bytes}B", "traffic.users.arrivals": f"poisson({load / sending_s}/s)"}
    return run(changes=changes | {"traffic.users.timeout": "5s"}).scope("source", "users"), sending_s


@pytest.mark.parametrize("size_bytes", [10_000, 14_600, 16_000, 20_000, 30_000, 100_000])
def test_sizes_near_the_first_window_lie_between_fifo_and_processor_sharing(size_bytes):
    """At a load of 0.8, M/D/1 takes 3 sending times, and processor sharing 5."""
    users, sending_s = at_load(size_bytes, 0.8)
    assert 2.7 < users.latency.mean_s / sending_s < 6.0


def test_messages_that_meet_a_full_buffer_do_not_starve():
    users, _ = at_load(10_000, 0.95)
    assert users.latency.quantile_s(0.999) < 2.0 and users.cohort.outcomes["ok"] > 0.999 * users.cohort.offered


@pytest.mark.slow
@pytest.mark.parametrize("size_bytes", [2000, 14_600, 17_000])
def test_an_overloaded_link_still_delivers_small_messages_at_its_bandwidth(size_bytes):
    users, sending_s = at_load(size_bytes, 1.5)
    assert users.throughput_per_s * sending_s == pytest.approx(1.0, abs=0.1)


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_burst_of_small_messages_does_not_collide_for_ever(transport):
    """Its 3,000 messages need 2.4 s. Retransmissions that all came at the same time would need many minutes."""
    burst = {
        "traffic.users.arrivals": {"every": {"period": "1h", "at": "1s", "requests": 3000}},
        "traffic.backup": None,
    }
    changes = {"services.api.request": "10kB", "traffic.users.timeout": None, "network.transport": transport}
    users = run(changes=burst | changes).scope("source", "users")
    assert users.cohort.outcomes["ok"] == 3000 and users.latency.max_s < 4 * 2.4


@pytest.mark.quick
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_transfer_stalls_without_acknowledgements(transport):
    cut = {"at": "13s", "partition": {"from": {"zone": "b"}, "to": {"zone": "a"}}}
    finished = run(changes=ALONE | {"failures.cut": cut, "network.transport": transport})
    assert utilizations(finished)["a → b"] == pytest.approx(3.0 / 60.0, rel=0.02)


@pytest.mark.quick
def test_slow_start_doubles_the_window_in_each_round_trip():
    for rounds in range(5):
        finished = run(changes=WAN | {"services.blob.request": f"{FIRST_WINDOW_BYTES * 2**rounds}B"})
        assert mean_s(finished, "backup") == pytest.approx(0.1 * (rounds + 1), abs=2e-3)


@pytest.mark.quick
@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("bandwidth", ["100Mbps", None])
def test_a_receive_window_limits_the_rate(transport, bandwidth):
    changes = {"network.transport": {transport: {"receive_window": "64KiB"}}, "services.blob.request": "20MB", **WAN}
    changes |= {} if bandwidth else {f"{LINK}.bandwidth": None, f"{LINK}.buffer": None}
    assert mean_s(run(changes=changes), "backup") == pytest.approx(20e6 / (65536 / 0.1), rel=0.02)


@pytest.mark.quick
def test_losses_limit_the_rate_as_mathis_says():
    """Row H4: 4.5236 Mbit/s at a loss of 0.1 % and a round trip of 100 ms."""
    finished = run(changes=WAN | {f"{LINK}.loss": "0.1%", "run.drain": "1h"})
    assert 200 * 8 / mean_s(finished, "backup") == pytest.approx(4.5236, rel=0.02)


@pytest.mark.quick
def test_a_reused_connection_keeps_the_window_that_its_losses_allow():
    """At 0.1 % and 50 ms, Mathis's rate moves 1 MB in 0.884 s. A stream beyond the receive window is a transfer."""
    changes = {f"{LINK}.latency": "25ms", f"{LINK}.loss": "0.1%", **HTTP2, **ALONE}
    changes |= {"services.blob.request": "1MB", "traffic.backup.arrivals": {"closed": {"users": 1, "think": "0s"}}}
    assert mean_s(run(changes=changes), "backup") == pytest.approx(0.884 + 0.05, rel=0.1)


@pytest.mark.quick
def test_a_transfer_that_a_link_does_not_limit_does_not_wait_there():
    finished = run(changes=ALONE | {"traffic.backup.bandwidth": "50Mbps"})
    assert finished.gauge_of["link", "a → b"].queue_mean == pytest.approx(0.0, abs=1e-9)


HTTP2 = {"network.transport": {"tcp": {"streams": 100, "receive_window": "250kB", "max_connections": 1}}}
ONE_SERVER = {
    "services.blob": None,
    "services.api": {
        "zone": "b",
        "endpoints": {"big": {"response": "40MB", "steps": [{"io": "0s"}]}, "small": [{"io": "0s"}]},
    },
    "services.web": {"zone": "a", "endpoints": {"big": [{"call": "api.big"}], "small": [{"call": "api.small"}]}},
    "traffic.backup": {"to": "web.big", "arrivals": {"once": "1s"}},
    "traffic.users": {"to": "web.small", "arrivals": {"once": "1.5s"}},
}


@pytest.mark.quick
def test_streams_of_one_connection_interleave():
    """Node 20 took 60 to 145 ms for the small call, and 4.4 s for the large one."""
    finished = run(changes=HTTP2 | ONE_SERVER)
    assert 0.01 < mean_s(finished, "users") < 0.145
    assert mean_s(finished, "backup") == pytest.approx(3.2, rel=0.02)


@pytest.mark.quick
def test_streams_of_one_connection_share_its_window():
    both = {"traffic.users.to": "web.big", "traffic.users.arrivals": {"once": "1s"}}
    finished = run(changes=HTTP2 | ONE_SERVER | both | {f"{LINK}.latency": "25ms"})
    assert mean_s(finished, "users") == pytest.approx(80e6 / (250e3 / 0.05), rel=0.03)


@pytest.mark.quick
def test_first_come_sends_one_whole_message_after_the_other():
    changes = {f"{LINK}.sharing": "first_come", f"{LINK}.buffer": None, "traffic.users.timeout": None}
    finished = run(changes=changes | {"traffic.users.arrivals": {"once": "11s"}})
    window_s = 80e-6 * (np.log2((6 << 20) / 14600) + 200e6 / (6 << 20))  # slow start, and then 6 MiB per round trip
    assert mean_s(finished, "users") == pytest.approx(BACKUP_S - 1.0 + window_s, abs=1e-3)


def test_udp_is_dropped_at_a_full_buffer():
    flood = {"network.transport": "udp", "traffic.users.arrivals": "poisson(25000/s)", "traffic.backup": None}
    users = run(changes=flood | {"run.duration": "2s"}).scope("source", "users")
    assert users.cohort.outcomes["ok"] * 1000 == pytest.approx(2.0 * BYTES_PER_S + BUFFER_BYTES, rel=0.001)
    assert users.latency.max_s < (BUFFER_BYTES + 1000) / BYTES_PER_S + 1e-4


@pytest.mark.quick
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_transfer_keeps_its_progress_through_an_outage_of_its_link(transport):
    """It is retried after 0.2, 0.6 and 1.4 s; with `tcp`, after 0.21, 0.42, 0.83 and 1.66 s."""
    pause_s = 1.66 if transport == "tcp" else 1.4
    fault = {"failures.cut": {"at": "18s", "for": "1s", "link_down": {"between": ["a", "b"]}}}
    finished = run(changes=ALONE | fault | {"network.transport": transport})
    assert mean_s(finished, "backup") == pytest.approx(BACKUP_S + pause_s, abs=0.05)


@pytest.mark.quick
def test_a_slow_link_slows_the_transfers_on_it():
    fault = {"at": "12s", "for": "10s", "link_slow": {"between": ["a", "b"]}, "bandwidth_factor": 0.25}
    assert mean_s(run(changes=ALONE | {"failures.slow": fault}), "backup") == pytest.approx(BACKUP_S + 7.5, abs=0.01)


@pytest.mark.quick
@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("large", ["request", "response"])
def test_a_crash_of_the_server_ends_its_transfer(transport, large):
    changes = {"services.blob.request": "1B", f"services.blob.{large}": "200MB", "network.transport": transport}
    finished = run(changes=ALONE | changes | {"failures.down": {"at": "12s", "crash": "blob-1", "for": "20s"}})
    outcomes = finished.scope("source", "backup").cohort.outcomes
    assert outcomes["reset"] + outcomes["refused"] == 1
    assert max(utilizations(finished).values()) == pytest.approx(2.0 / 60.0, rel=0.01)


def test_sizes_follow_their_distribution():
    changes = {"services.blob.request": {"uniform": {"low": "1MB", "high": "3MB"}}, **ALONE}
    latencies_s = results(changes=changes | {"traffic.backup.arrivals": "constant(4/s)"}).requests().latency_s
    quantiles = np.quantile(latencies_s * BYTES_PER_S, [0.1, 0.5, 0.9])
    assert quantiles == pytest.approx([1.2e6, 2e6, 2.8e6], abs=4.0 * 2e6 * math.sqrt(0.25 / len(latencies_s)))


@pytest.mark.slow
def test_too_many_transfers_stop_the_run_with_a_reason():
    flood = {"traffic.backup.arrivals": "constant(200000/s)", "run.max_in_flight": 1_000_000}
    finished = run(changes=ALONE | flood)
    assert f"{MAX_TRANSFERS:,} transfers are under way, which is the limit" in finished.stopped


def test_memory_follows_the_transfers_in_flight():
    closed = {"traffic.backup.arrivals": {"closed": {"users": 5, "think": "0s"}}, "services.blob.request": "100kB"}
    started = simulation(changes=ALONE | closed)
    started.env.run(50.0)
    state = started.tables.state
    assert state["stat"]["offered"].max() > 5000
    assert state["transfers"]["length"] == state["crossings"]["length"] == 5 and state["heap_length"] < 20


@pytest.mark.quick
def test_a_link_is_charged_by_bytes():
    rows = results().resources().reset_index().query("resource == 'link a → b'").set_index("flow")
    calls = 50 * 60 * 1000
    assert rows.held_share["backup → blob.main"] == pytest.approx(200e6 / (200e6 + calls), abs=0.002)


@pytest.mark.quick
def test_the_breakdown_separates_bandwidth_from_slow_start_and_latency():
    parts = results(changes=WAN).select(source="backup").breakdown().table().reset_index()
    by_detail = parts[parts.activity == "network"].groupby("detail").value.sum()
    assert by_detail["from backup"] == pytest.approx(0.1)
    rounds = 7  # until the window exceeds the 1.25 MB that fill the path
    assert by_detail["slow start, from backup"] == pytest.approx(rounds * 0.1)
    sent_s = FIRST_WINDOW_BYTES * (2**rounds - 1) / BYTES_PER_S
    assert by_detail["bandwidth, from backup"] == pytest.approx(BACKUP_S - sent_s, abs=0.01)
