"""Each limit of the network has its own row, in every transport: lifting that limit removes the row and its time."""

from collections import defaultdict

import pytest
import yaml

import sim
from sim.model.reporting import waits

LATENCY, BANDWIDTH, CALL_BANDWIDTH = "from reader", "bandwidth", "the call's own bandwidth"
SLOW_START, RECEIVE_WINDOW, CONGESTION = "slow start", "receive window", "congestion window after loss"
RETRANSMISSION = "retransmission"
TRANSPORTS = {"ideal": ("ideal", {}), "tcp": ("tcp", {}), "multiplexed": ("tcp", {"streams": 100})}
AMPLE = "1000Gbps"
BIN_WIDTH = 0.001
"""The rows are scaled to a histogram of the latencies, whose bins have this relative error."""


def rows_s(tree: dict, seconds: int = 20, **selection: str) -> dict[str, float]:
    """Return the mean time of each wait for the network or a connection, by the first part of its detail."""
    text = yaml.safe_dump({"run": {"duration": f"{seconds}s", "warmup": "2s", "replications": 1}} | tree)
    table = sim.run(sim.load_text(text, "limits.yaml"), workers=1).select(**selection).breakdown().table()
    times_s: dict[str, float] = defaultdict(float)
    for row in table.itertuples():
        if row.activity == waits.NETWORK or (row.activity == waits.CONNECTION and "," in row.detail):
            times_s[row.detail.partition(",")[0]] += row.value
    return times_s


def fetch(transport: str, size: str, link: dict, options: dict | None = None, **reader: object) -> dict[str, float]:
    kind, settings = TRANSPORTS[transport]
    reader = {"arrivals": "constant(0.5/s)", "transport": {kind: settings | (options or {})}} | reader
    return rows_s(
        {
            "network": {"between": [{"zones": ["a", "b"], "latency": "20ms"} | link]},
            "services": {"files": {"zone": "b", "io": "1ms", "response": size}},
            "traffic": {"reader": {"to": "files", "from": {"zone": "a"}} | reader},
        }
    )


def assert_lifting_removes(row: str, limited: dict[str, float], lifted: dict[str, float]) -> None:
    """The row has most of the time, and lifting its limit saves about that much. Other limits then take over a part."""
    saved_s = sum(limited.values()) - sum(lifted.values())
    assert limited[row] > 0.5 * sum(limited.values()) and lifted[row] < 0.01 * limited[row]
    assert 0.7 * limited[row] < saved_s < 1.1 * limited[row]


@pytest.fixture(params=TRANSPORTS)
def transport(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.mark.parametrize("sharing", ["fair", "first_come"])
@pytest.mark.parametrize("size", ["10kB", "300kB"])
def test_time_charged_to_bandwidth_vanishes_with_an_ample_one(transport: str, size: str, sharing: str) -> None:
    link = {"latency": "1ms", "sharing": sharing}
    thin, ample = (fetch(transport, size, link | {"bandwidth": rate}) for rate in ("4Mbps", AMPLE))
    assert_lifting_removes(BANDWIDTH, thin, ample)
    assert thin[LATENCY] == pytest.approx(0.002, rel=BIN_WIDTH)


@pytest.mark.parametrize("size", ["10kB", "300kB"])
def test_the_bandwidth_of_a_call_is_not_that_of_its_links(transport: str, size: str) -> None:
    link = {"latency": "1ms", "bandwidth": AMPLE}
    throttled = fetch(transport, size, link, bandwidth="4Mbps")
    assert_lifting_removes(CALL_BANDWIDTH, throttled, fetch(transport, size, link))


@pytest.mark.parametrize("link", [{}, {"bandwidth": "1Gbps"}, {"bandwidth": "1Gbps", "sharing": "first_come"}], ids=str)
@pytest.mark.parametrize("size", ["300kB", "600kB"])  # as packets, and as a transfer
def test_a_small_receive_window_is_not_bandwidth(transport: str, size: str, link: dict) -> None:
    small, large = (fetch(transport, size, link, {"receive_window": window}) for window in ("16KiB", "16MiB"))
    assert small[RECEIVE_WINDOW] > 0.8 * sum(small.values()) and large[RECEIVE_WINDOW] == 0.0
    assert small[BANDWIDTH] < 0.01 * small[RECEIVE_WINDOW] and small[LATENCY] == pytest.approx(0.040, rel=BIN_WIDTH)


@pytest.mark.parametrize("size, rounds", [("20kB", 1), ("400kB", 4)])
def test_slow_start_costs_round_trips_and_is_not_bandwidth(transport: str, size: str, rounds: int) -> None:
    """Windows of 10, 20, 40 … segments carry these sizes in 2 and 5 rounds. A fluid ends within its last round."""
    near, far = (fetch(transport, size, {"latency": one, "bandwidth": "10Gbps"}) for one in ("20ms", "40ms"))
    assert (rounds - 1) * 0.040 < near[SLOW_START] < (rounds + 1) * 0.040
    assert far[SLOW_START] == pytest.approx(2.0 * near[SLOW_START], rel=0.01) and near[BANDWIDTH] < 0.001


def test_a_large_initial_window_removes_the_slow_start() -> None:
    assert_lifting_removes(SLOW_START, *(fetch("tcp", "400kB", {}, {"initial_window": size}) for size in (10, 300)))


def test_a_retransmission_is_not_latency(transport: str) -> None:
    lossy, clean = (fetch(transport, "1kB", link, arrivals="poisson(5/s)") for link in ({"loss": "10%"}, {}))
    # Only the flight that arrives counts. It is shorter for the few messages that have not arrived at the end.
    assert lossy[LATENCY] == pytest.approx(clean[LATENCY], rel=0.05)
    assert lossy[RETRANSMISSION] > 0.02 and clean[RETRANSMISSION] == 0.0


def test_losses_shrink_the_congestion_window(transport: str) -> None:
    link = {"latency": "5ms", "bandwidth": "10Gbps"}
    lossy, clean = (fetch(transport, "2MB", link | loss) for loss in ({"loss": "1%"}, {}))
    assert max(lossy, key=lossy.__getitem__) == CONGESTION and clean[CONGESTION] == 0.0
    assert lossy[BANDWIDTH] < 0.002  # 2 MB take 1.6 ms


def test_an_unbuffered_download_names_its_window() -> None:
    reader = {"to": "files", "from": {"zone": "a"}, "arrivals": "constant(0.5/s)"}
    times_s = rows_s(
        {
            "network": {"between": [{"zones": ["a", "b"], "latency": "20ms", "bandwidth": "1Gbps"}]},
            "services": {"files": {"zone": "b", "io": "1ms", "response": "1MB", "buffering": False}},
            "traffic": {"reader": reader | {"transport": {"tcp": {"receive_window": "64KiB"}}}},
        }
    )
    assert max(times_s, key=times_s.__getitem__) == RECEIVE_WINDOW


@pytest.mark.parametrize("bandwidth, limit", [("10Gbps", SLOW_START), ("4Mbps", BANDWIDTH)])
def test_the_upload_of_a_kafka_batch_names_its_limit(bandwidth: str, limit: str) -> None:
    consumer = {"zone": "b", "io": "1ms", "consume": {"bus.events": {}}}
    times_s = rows_s(
        {
            "network": {"across_zones": {"latency": "10ms", "bandwidth": bandwidth}},
            "nodes": {"brokers": {"count": 3, "zones": ["b"]}},
            "stores": {"bus": {"kafka": {"nodes": "brokers", "topics": {"events": {"size": "300kB"}}}}},
            "services": {"api": {"zone": "a", "steps": [{"publish": "bus.events"}]}, "indexer": consumer},
            "traffic": {"users": {"to": "api", "arrivals": "constant(0.5/s)"}},
        },
        source="users",
    )
    assert max(times_s, key=times_s.__getitem__) == limit and times_s["from api"] == pytest.approx(0.010, rel=0.01)


def test_a_lost_handshake_is_not_a_wait_for_the_pool() -> None:
    lossy = fetch("tcp", "1kB", {"loss": "10%"}, {"max_idle": 0}, arrivals="poisson(20/s)")
    assert lossy["unanswered handshake"] > 0.1  # a fifth of them wait for 1 s or more


def test_a_lookup_is_not_a_wait_for_the_pool() -> None:
    call = {"call": "db", "transport": {"tcp": {"max_idle": 0}}}
    tree = {
        "network": {"same_zone": {"latency": "1ms"}},
        "registry": "dns",
        "services": {"api": {"steps": [call]}, "db": {"io": "1ms"}},
        "traffic": {"users": {"to": "api", "arrivals": "constant(5/s)"}},
    }
    times_s = rows_s(tree)
    assert times_s["DNS lookup"] > 0.0
