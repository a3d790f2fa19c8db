"""What is known about a real system. Each source gives one `Known`; `sim.importers.fitting` merges them and writes a
scenario.

Values are plain data as a scenario has them (`"500ms"`, `{"limit": "200m"}`). Nothing here may hold a secret, a
client's address or a query string: readers take names and numbers, never a variable's text.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:
    import numpy as np


class Basis(IntEnum):
    """Of two facts about one thing, the higher one holds."""

    ASSUMED = 0
    GUESSED = 1
    CONFIGURED = 2
    OBSERVED = 3

    @property
    def label(self) -> str:
        """The word for it in the `origins` of a scenario."""
        return ("assumed", "inferred", "configured", "measured")[self]


@dataclass(frozen=True)
class Fact:
    """`why` becomes its comment, and begins with where it stands: `cart.yaml:12`."""

    value: Any
    why: str
    basis: Basis = Basis.CONFIGURED
    is_block: bool = False
    """Whether the value is written on several lines, however short it is."""


Keys = dict[str, Fact]
Role = Literal["service", "proxy", "database", "broker", "split", "load", "tool"]
"""A `proxy` passes each request to one of those that it calls. A `database` is any server of data, a cache too. A
`split` is only a name, whose calls go to other parts by their `weights`. A `load` makes traffic. A `tool` is no part of
the design, such as a dashboard or a job that runs once."""


@dataclass(frozen=True, eq=False)
class Latency:
    """Of answered requests. `sample_s` rises, each value stands for as many requests, and its mean is the true one."""

    sample_s: np.ndarray
    seen_s: tuple[float, float] = (0.0, math.inf)
    """Outside of these bounds the sample is a guess, as below the first bucket of a histogram."""

    @property
    def mean_s(self) -> float:
        return float(self.sample_s.mean())


@dataclass(eq=False)
class Load:
    """What was measured of some requests; None where it was not."""

    why: str
    count: float
    per_s: float | None = None
    latency: Latency | None = None
    errors: float | None = None
    own: Latency | None = None
    """The latency without the calls, where each request told it."""
    course: tuple[np.ndarray, np.ndarray] | None = None
    """Times in seconds since 1970, and the rate between each two of them."""
    times_s: np.ndarray | None = None
    """When each one arrived."""


@dataclass(frozen=True)
class Server:
    """How one replica serves requests, as its command line and variables say. None where they do not say."""

    language: str = ""
    """As OpenTelemetry's `telemetry.sdk.language` names it: `python`, `ruby`, `nodejs`, `php`, `java`, `go`."""
    processes: Fact | None = None
    """Worker processes of one replica."""
    threads: Fact | None = None
    """Requests that one process serves at once."""
    is_event_loop: bool = False
    """Each process runs an event loop, as Node.js, uvicorn and gevent do."""

    @property
    def is_interpreted(self) -> bool:
        """Whether a process computes on one core, so that the runtime needs several processes to use more."""
        return self.language in ("python", "ruby", "nodejs", "php")


@dataclass(frozen=True)
class Host:
    """Cores that several parts may share: a machine, or the `cpuset` of containers."""

    name: str
    why: str
    cores: int | None = None


@dataclass(frozen=True)
class Uncertain:
    """The plausible values of a key that the data cannot decide. An end that is None is the scenario's own value."""

    pessimistic: Any
    optimistic: Any
    about: str
    """A noun phrase, such as `whether web is CPU-bound`."""
    narrow: str
    """What would narrow the range, such as `its CPU metric or one load test`."""


@dataclass(frozen=True)
class Observed:
    """What traces showed of a service's concurrency. Settings that contradict it are not used."""

    most_at_once: int
    """The highest number of concurrent requests in all instances together."""
    slowest_s: dict[str, float]
    """The slowest successful call to each service that it calls."""
    attempts: dict[str, int]
    """The most attempts that a call to each of them was seen to make."""
    has_instances: bool
    """Whether the spans tell its instances apart."""
    limit: str
    """The limit that was found, or why none was, in words."""
    has_limit: bool
    pools: dict[str, str]
    """Its connection pools in words, by the service that they connect to."""


@dataclass
class Handler:
    """An endpoint of a service, as the scenario will have it."""

    steps: list[Any]
    basis: Basis
    comment: str = ""
    is_block: bool = True
    """Whether each step is written on a line of its own."""
    route: str = ""
    """Its name in the source, such as `GET /rooms/*`."""
    recorded: Load | None = None
    """What the simulated endpoint is checked against."""
    label: str = ""
    """Its name in the table of recorded and simulated figures; empty if it has no row there."""
    unseen_s: np.ndarray | None = None
    """A sample of the time that requests spend at the service outside of what was recorded."""
    callees: tuple[str, ...] = ()
    """The endpoints that it calls, as `service.endpoint`."""
    suspicion: str = ""
    """The likeliest reason, should the simulated endpoint differ from the recorded one."""


@dataclass
class Part:
    """Something that runs, under its name in the source. `origin` is as `Deployment cart, app.yaml:3`."""

    name: str
    origin: str
    role: Role = "service"
    also: list[str] = field(default_factory=list)
    """Other names: of hosts, and in traces and metrics."""
    keys: Keys = field(default_factory=dict)
    """Of a service in a scenario."""
    store: Fact | None = None
    """Its entry under `stores`, where dsim has such a server."""
    called: Keys = field(default_factory=dict)
    """The call policy of all who call it, users too."""
    calling: Keys = field(default_factory=dict)
    """The policy of all its own calls."""
    is_entry: bool = False
    """It can be reached from outside."""
    weights: dict[str, float] = field(default_factory=dict)
    """Of a `split`, by the names of parts."""
    rollout: Fact | None = None
    """`by` of its roll-outs."""
    remarks: list[str] = field(default_factory=list)
    """For its comment."""
    routes: dict[str, Load] = field(default_factory=dict)
    """Requests that it served, by route (`GET /cart/*`); under "" where routes are not known."""
    outside: Load | None = None
    """Those of them that came from users, where callers are told apart."""
    cpu_s: Fact | None = None
    """Core-seconds for each request."""
    server: Server = Server()
    host: Host | None = None
    handlers: dict[str, Handler] = field(default_factory=dict)
    """By endpoint name. Only parts with handlers become services."""
    calls: dict[str, Keys] = field(default_factory=dict)
    """Its call policies, by service or `service.endpoint`. Every service that it calls has an entry."""
    unknowns: dict[str, Uncertain] = field(default_factory=dict)
    """By key of the service."""
    observed: Observed | None = None
    per_s: float = math.nan
    """Requests a second in the scenario; nan if no rate is known."""

    @property
    def cpu_limit(self) -> Fact | None:
        """The CPU limit of one replica in cores, if a manifest sets one."""
        fact = self.keys.get("cores")
        limit = fact.value.get("limit") if fact and isinstance(fact.value, dict) else None
        if fact is None or limit is None:
            return None
        return Fact(int(limit[:-1]) / 1000 if isinstance(limit, str) else float(limit), fact.why)


@dataclass
class Link:
    """One part calls another. `keys` is the call policy."""

    caller: str
    callee: str
    why: str
    basis: Basis = Basis.GUESSED
    keys: Keys = field(default_factory=dict)
    load: Load | None = None
    each: float | None = None
    """Calls for each request of the caller, where one source counted both."""
    routes: dict[str, float] = field(default_factory=dict)
    """Of a proxy: the share of each route's requests that it passes on to this callee."""
    is_awaited: bool = True


@dataclass
class Known:
    read: list[str] = field(default_factory=list)
    """What it comes from: `12 Compose services`."""
    parts: dict[str, Part] = field(default_factory=dict)
    links: list[Link] = field(default_factory=list)
    sections: dict[tuple[str, ...], Fact] = field(default_factory=dict)
    """Other values of the scenario, by their paths: `("registry",)`, `("nodes", "zoned")`."""
    busy_cores: dict[str, Fact] = field(default_factory=dict)
    """Core-seconds a second, by the names of workloads, which need not be parts."""
    cpu_series: dict[str, tuple[np.ndarray, np.ndarray]] = field(default_factory=dict)
    """The same over time: times in seconds since 1970, and the busy cores between each two of them."""
    machine_cores: Fact | None = None
    """The number of cores, where the metrics describe exactly one machine."""
    traffic: dict[str, Fact] = field(default_factory=dict)
    """The scenario's sources by name; each value is a mapping with `to` and `arrivals`."""
    unknowns: dict[tuple[str, ...], Uncertain] = field(default_factory=dict)
    """Those that are not keys of a service, by path."""
    warnings: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
