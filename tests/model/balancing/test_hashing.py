"""Ring hash and Maglev against their papers, Envoy's source, and closed forms."""

import math
from collections import Counter
from collections.abc import Iterator
from statistics import fmean, stdev
from typing import Any

import numpy as np
import pytest

from sim.core.compiled.draws import derive
from sim.engine import Simulation
from sim.model.balancing import ring_hash
from sim.model.balancing.hashing import HashPolicy
from sim.model.balancing.maglev import Maglev, hash_below
from sim.model.balancing.ring_hash import SERVER_BITS, RingHash
from sim.scenario import load_text
from tests.validation.reference.kernel_mutants import Mutant, planted

KEYS = range(600)


@pytest.fixture(autouse=True)
def _whole_numbers_may_overflow() -> Iterator[None]:
    with np.errstate(over="ignore"):
        yield


class Client:
    """One client of a policy, whose hooks are called by hand."""

    def __init__(self, kind: type[HashPolicy], view: Any, seed: int = 1, **values: Any) -> None:
        values = {name: rule.default for name, rule in kind.parameters.items()} | values
        count, words = max(view) + 1, kind.client_type().itemsize // 8
        image = kind.image(values, count)
        self.kind, self.view, self.seed = kind, np.array(view), np.uint64(seed)
        self.client = image[:words].view(kind.client_type())[0]
        self.servers = image[words:].view(kind.server_type())
        self.table = np.zeros(kind.table_words(values, count), np.int64)
        kind.fill(self.client, self.view, self.servers, self.table, self.seed)

    def pick(self, key: int) -> int:
        return int(self.kind.pick(self.client, self.view, self.servers, np.uint64(key), self.table))

    def send(self, key: int) -> int:
        server = self.pick(key)
        self.kind.on_send(self.client, self.servers, server)
        return server

    def home(self) -> dict[int, int]:
        return {key: self.pick(key) for key in KEYS}


# The ring -----------------------------------------------------------------------------------------------------------


def shares(ring: Client) -> np.ndarray:
    """The share of all keys that each server gets: of the ring up to its places."""
    places = ring.table[2 : 2 + ring.table[0]]
    arcs = np.diff(places >> SERVER_BITS, prepend=(places[-1] >> SERVER_BITS) - (1 << 46))
    return np.bincount(places & ((1 << SERVER_BITS) - 1), arcs) / (1 << 46)


@pytest.mark.parametrize("servers, rings, expected", [(10, 60, 1.159), (100, 8, 1.269)])
def test_the_busiest_of_n_servers_with_100_ring_points_each(
    servers: int, rings: int, expected: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Shares are Beta(V, V(N - 1)); of the greatest of N the mean is known."""
    monkeypatch.setattr(ring_hash, "shell_sort", lambda values: values.sort())
    most = [max(shares(Client(RingHash, range(servers), seed, virtual_nodes=100))) * servers for seed in range(rings)]
    assert fmean(most) == pytest.approx(expected, abs=4 * stdev(most) / math.sqrt(rings))


def check_the_ring() -> None:
    """A key belongs to the next server on the ring; behind the last one comes the first."""
    ring = Client(RingHash, range(5), virtual_nodes=3)
    places = sorted(
        (int(ring_hash.ring_position(derive(ring.seed, np.uint64(server)), np.uint64(number))), server)
        for server in range(5)
        for number in range(3)
    )
    for key, server in ring.home().items():
        wanted = ring_hash.ring_position(np.uint64(key), np.uint64(0))
        assert server == next((server for place, server in places if place >= wanted), places[0][1])


def check_lost_servers() -> None:
    """With a fixed number of places each, only the keys of a lost server move."""
    all_of_them, fewer = (Client(RingHash, view, virtual_nodes=40).home() for view in (range(6), [0, 1, 2, 4, 5]))
    assert {all_of_them[key] for key in KEYS if all_of_them[key] != fewer[key]} == {3}


def check_ring_size() -> None:
    """Envoy: 1,024 places ÷ 10 servers, rounded up; with weights in proportion, from the least."""
    counts = [Client(RingHash, range(count)).table[0] for count in (10, 9, 2000)]
    assert counts == [1030, 1026, 2000]
    ring = Client(RingHash, range(3), ring_size=10, weights=(1.0, 2.0, 2.0))
    places = ring.table[2 : 2 + ring.table[0]] & ((1 << SERVER_BITS) - 1)
    assert Counter(places.tolist()) == {0: 2, 1: 4, 2: 4}


# Maglev -------------------------------------------------------------------------------------------------------------


def check_listing_1() -> None:
    """Listing 1 of the paper, word by word."""
    size, servers = 31, 4
    maglev = Client(Maglev, range(servers), table_size=size)
    keys = [derive(maglev.seed, np.uint64(server)) for server in range(servers)]
    offset = [int(hash_below(key, np.uint64(0), size)) for key in keys]
    skip = [int(hash_below(key, np.uint64(1), size - 1)) + 1 for key in keys]
    permutation = [[(offset[i] + j * skip[i]) % size for j in range(size)] for i in range(servers)]
    following, entry, filled = [0] * servers, [-1] * size, 0
    while filled < size:
        for i in range(servers):
            candidate = permutation[i][following[i]]
            while entry[candidate] >= 0:
                following[i] += 1
                candidate = permutation[i][following[i]]
            entry[candidate] = i
            following[i] += 1
            filled += 1
            if filled == size:
                break
    assert entries(maglev.table, size) == entry
    assert maglev.home() == {key: entry[hash_below(np.uint64(key), np.uint64(0), size)] for key in KEYS}


def entries(table: np.ndarray, size: int) -> list[int]:
    found: list[int] = (table[1:].view(np.int32)[:size] - 1).tolist()
    return found


SCENARIO = """
scenario: s
run: {duration: 1s, warmup: 0s, replications: 1}
services:
  api: {instances: COUNT, io: 1ms}
  web: {instances: 3, steps: [{call: api, balance: BALANCE}]}
traffic: {users: {to: web, arrivals: constant(9/s)}}
"""


def tables_of(count: int, balance: str = "maglev") -> list[np.ndarray]:
    """Those that three clients have used."""
    text = SCENARIO.replace("COUNT", str(count)).replace("BALANCE", balance)
    simulation = Simulation(load_text(text, "s.yaml").resolve("baseline"))
    simulation.run()
    tables = simulation.tables.kept[-1].reshape(-1, int(simulation.tables.state.lookup_words))
    return [table[1:] for table in tables[:, :] if table[0]]


def slots(count: int, balance: str = "maglev") -> np.ndarray:
    (table,) = tables_of(count, balance)
    return np.array(entries(table, 65_537))


@pytest.mark.parametrize("servers, extra", [(10, 0.0031), (100, 0.0059)])
def test_maglev_is_even_and_moves_a_few_keys_more(servers: int, extra: float) -> None:
    """The numbers come from one run of the algorithm with other permutations: they may be half as large, or twice."""
    before, after = slots(servers), slots(servers - 1)
    assert np.bincount(before).max() - np.bincount(before).min() <= 1
    moved = (before != after) & (before != servers - 1)
    assert extra / 2 < moved.mean() < extra * 2


def test_maglev_with_weights() -> None:
    """Envoy's own test: weights 1:2."""
    assert np.bincount(slots(2, "{maglev: {weights: [1, 2]}}")).tolist() == [21_846, 43_691]


# Bounded loads ------------------------------------------------------------------------------------------------------


def check_the_bound() -> None:
    """Never more than ⌈(1 + ε) m / n⌉ where a request is sent; and to its own server as long as that has room."""
    for kind, values in ((RingHash, {"ring_size": 64}), (Maglev, {"table_size": 101})):
        free = Client(kind, range(7), **values)
        for factor in (1.0, 1.25, 2.0):
            client, choice = Client(kind, range(7), balance_factor=factor, **values), np.random.default_rng(5)
            under_way: list[int] = []
            for _ in range(300):
                if under_way and choice.random() < 0.4:
                    kind.on_response(client.client, client.servers, under_way.pop(choice.integers(len(under_way))))
                key = int(choice.zipf(1.5))
                bound, own = math.ceil(factor * (len(under_way) + 1) / 7), free.pick(key)
                server = client.send(key)
                assert under_way.count(server) < bound
                assert server == own or under_way.count(own) >= bound
                under_way.append(server)


def check_a_hot_key() -> None:
    """400 requests for one key at four servers, factor 150 %: its own server has 150."""
    client = Client(RingHash, range(4), balance_factor=1.5)
    own, sent = client.pick(7), Counter(client.send(7) for _ in range(400))
    assert sent[own] == max(sent.values()) == 150


CHECKS = check_the_ring, check_lost_servers, check_ring_size, check_listing_1, check_the_bound, check_a_hot_key


def check_all() -> None:
    for check in CHECKS:
        check()


@pytest.mark.parametrize("check", CHECKS)
def test_by_hand(check: Any) -> None:
    check()


MISTAKES = {
    "keys go to the server before": Mutant(
        "sim.model.balancing.ring_hash", "RingHash.pick", "low = middle + 1", "low = middle + 2"
    ),
    "keys behind the last place have no server": Mutant(
        "sim.model.balancing.ring_hash", "RingHash.pick", "low if low < 2 + table[0] else 2", "min(low, 1 + table[0])"
    ),
    "the ring ignores weights": Mutant(
        "sim.model.balancing.ring_hash", "RingHash.fill", "each * servers[endpoint].weights / least", "each"
    ),
    "Maglev goes on from the next entry": Mutant(
        "sim.model.balancing.maglev", "Maglev.fill", "(slot + step)", "(slot + 1)"
    ),
    "one request too many": Mutant(
        "sim.model.balancing.hashing", "is_below_load_bound", "server.active <", "server.active <="
    ),
    "the request itself does not count": Mutant(
        "sim.model.balancing.hashing", "is_below_load_bound", "(client.active + 1)", "client.active"
    ),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mutant_is_caught(mistake: str) -> None:
    with planted(MISTAKES[mistake]), pytest.raises((AssertionError, IndexError)):
        check_all()


def test_clients_with_the_same_view_share_a_table() -> None:
    assert len(tables_of(5, "ring_hash")) == 1
