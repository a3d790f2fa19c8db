"""One client of a service, without a simulation: it calls the hooks of a policy as the kernel does."""

from collections import Counter
from collections.abc import Iterable, Mapping
from types import SimpleNamespace
from typing import Any

import numpy as np

from sim.kernel.state.codes import ERROR, OK
from sim.kernel.state.metric_tables import REPORT
from sim.model.balancing import POLICIES
from sim.model.balancing.policy import NOBODY
from tests.model.hooks import parameter_names


class Row(SimpleNamespace):
    """A record as Python sees it fastest."""

    def __getitem__(self, field: str) -> Any:
        return getattr(self, field)


def rows(records: np.ndarray) -> list[Row]:
    names = records.dtype.names or ()
    return [Row(**dict(zip(names, record, strict=True))) for record in records.tolist()]


def says(**known: float) -> Row:
    """A server's report; what is not given is 0."""
    return Row(**(dict.fromkeys(REPORT.names or (), 0) | known))


SMALL = {"maglev": {"table_size": 499}}
"""Other values than the defaults, which would take long here."""


class Client:
    """`counts` are the attempts under way by server, `world` what a policy with perfect knowledge sees of servers."""

    def __init__(self, policy: str, servers: int, /, seed: int = 1, **given: Any) -> None:
        self.policy = POLICIES[next(name for name in POLICIES if policy in (name, name.partition("@")[0]))]
        rules = self.policy.parameters.items()
        values = (
            {name: 1.0 if rule.default is None else rule.default for name, rule in rules}
            | SMALL.get(policy, {})
            | given
        )
        words = self.policy.image(values, servers)
        size = self.policy.client_type().itemsize // 8
        (self.client,) = rows(words[:size].view(self.policy.client_type()))
        self.servers = rows(words[size:].view(self.policy.server_type()))
        self.world = [Row(in_system=0, connections=0) for _ in range(servers)]
        self.view = list(range(servers))
        self.counts: Counter[int] = Counter()
        self.now = 0.0
        self.seeds = np.random.default_rng(seed)
        self.tables: dict[tuple[int, ...], np.ndarray] = {}
        self.room = self.policy.table_words(values, servers)
        self.ask("on_view_change")

    def table(self) -> np.ndarray:
        """The lookup table for the servers that it may choose from."""
        view = tuple(sorted(self.view))
        if view not in self.tables:
            self.tables[view] = np.zeros(self.room, np.int64)
            self.ask("fill", view=view, table=self.tables[view], seed=np.uint64(1))
        return self.tables[view]

    def ask(self, hook: str, **about: Any) -> Any:
        function = getattr(self.policy, hook, None)
        if function is None:
            return None
        offered = {name: getattr(self, name) for name in ("client", "servers", "world", "view", "now")} | about
        with np.errstate(over="ignore"):
            return function(*(offered[name] for name in parameter_names(function)))

    def pick(self, **carried: Any) -> int:
        """The kernel does not ask where there is no choice."""
        if len(self.view) < 2:
            return self.view[0] if self.view else NOBODY
        seed = np.uint64(self.seeds.integers(2**63))
        about: Mapping[str, Any] = {"key": seed, "priority": 0, "labels": 0, "deadline": np.inf}
        about = {**about, "client_number": 0, "table": self.table(), "seed": seed}
        return int(self.ask("pick", **{**about, **carried}))

    def send(self, **carried: Any) -> int:
        """An attempt leaves; returns where to."""
        endpoint = self.pick(**carried)
        if endpoint != NOBODY:
            self.sent(endpoint)
        return endpoint

    def sent(self, endpoint: int) -> None:
        """An attempt leaves for a server that somebody has chosen."""
        self.counts[endpoint] += 1
        self.world[endpoint].in_system += 1
        self.ask("on_send", endpoint=endpoint)
        if self.policy.probe is not None:
            self.probe()

    def probe(self) -> None:
        """The policy asks servers how they are, and they answer at once."""
        seed, number = np.uint64(self.seeds.integers(2**63)), 0
        while (endpoint := self.ask("probe", seed=seed, number=number)) != NOBODY:
            self.ask("on_report", started=self.now, endpoint=endpoint, report=self.report(endpoint))
            number += 1

    def answer(self, endpoint: int, outcome: int = OK, took_s: float = 0.01) -> None:
        """An attempt ends now."""
        self.counts[endpoint] -= 1
        self.world[endpoint].in_system -= 1
        report = self.report(endpoint) if outcome in (OK, ERROR) else says()
        self.ask("on_response", endpoint=endpoint, started=self.now - took_s, outcome=outcome, report=report)
        if self.world[endpoint].in_system == 0:
            self.ask("on_idle", endpoint=endpoint)

    def report(self, endpoint: int) -> Row:
        """What a server says about its load."""
        present = self.world[endpoint].in_system
        return says(known=1, present=present, latency_s=0.01 * (1 + present), service_s=0.01, utilization=0.5, rate=9.0)

    def call(self, outcome: int = OK) -> int:
        """An attempt that is answered at once; returns where it went."""
        endpoint = self.send()
        if endpoint != NOBODY:
            self.answer(endpoint, outcome, 0.0)
        return endpoint

    def knows(self, view: Iterable[int]) -> None:
        self.view = sorted(view)
        self.ask("on_view_change")


def letters(client: Client, calls: int) -> str:
    """Where so many calls go, one after the other."""
    return "".join("abcdefghij"[client.call()] for _ in range(calls))


def busy(client: Client, *requests: int) -> Client:
    """The client with so many requests under way at each server."""
    for endpoint, count in enumerate(requests):
        for _ in range(count):
            client.sent(endpoint)
    return client


def share(client: Client, endpoint: int, picks: int = 600) -> float:
    """How often a server would get the next request."""
    return sum(client.pick() == endpoint for _ in range(picks)) / picks
