"""Connection settings: client transports, client-side health checks, and the connection limits of servers."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, SIZE, Settings, setting
from sim.core.tuning import CONCURRENCY_CAP, FAILURE_THRESHOLD, PROBE_INTERVAL, PROBE_TIMEOUT
from sim.core.units import format_duration

MAX_PREOPENED, MAX_COUNT = 1000, 10**9
"""Upper limits for the connections that a pool opens in advance, and for the kernel's connection and request
counters."""
LOCAL_PORTS = 28232
"""The size of Linux's default `ip_local_port_range`, 32768 to 60999."""
RECEIVE_WINDOW_BYTES = 6291456.0
SEGMENT_BYTES = 1460.0
"""The payload of a TCP segment on Ethernet, which is the smallest window that lets a message pass."""
_FOR_EVER_S = 365 * 86400.0
_MAX_DOUBLINGS = 30


@dataclass(frozen=True)
class Ideal(Settings):
    """TCP over connections that are always open: it has slow start and a window, and sends lost messages again.

    The retransmission timeout doubles each time, up to `resend_max_s`. A request is given up as by `Tcp`."""

    resend_s: float = setting("duration", "time before a lost message is sent again", 0.2, above=0)
    resend_max_s: float = 120.0
    receive_window_bytes: float = setting(
        "size",
        "the maximum bytes of a message in flight",
        RECEIVE_WINDOW_BYTES,
        example="64KiB",
        at_least=SEGMENT_BYTES,
        at_most=SIZE["at_most"],
    )


@dataclass(frozen=True)
class Udp(Settings):
    """UDP transport: a message is sent as datagrams, and is lost if any of its datagrams is lost."""

    datagram_bytes: float = setting("size", "largest size of a datagram", 1472.0, **SIZE)


@dataclass(frozen=True)
class Tcp(Settings):
    """TCP with handshakes, connection pools, windows, ordering and retransmission, with Linux's defaults.

    Connecting takes one round trip, and TLS 1.3 adds another (RFC 8446, section 2, without resumption). A lost segment
    is retransmitted after a timeout based on the smoothed RTT, which doubles each time. The defaults are those of
    Linux 7.3, tcp(7), RFC 6298 and RFC 6928. The versions have the defaults of real clients:

    - Go: `http.DefaultTransport` keeps two idle connections per host for 90 s, has a 30 s dial timeout, and uses
      HTTP/1.1 without TLS. Its `KeepAlive: 30s` sets both keep-alive times up to Go 1.22. Since 1.23 it sets only the
      idle time, and the probe interval is 15 s (`newTCPConn` in net/tcpsock.go).
    - Go's database/sql keeps two idle connections (`defaultMaxIdleConns`) without a time limit, and opens any number.
    - gRPC: one HTTP/2 connection per server, a minimum connect timeout of 20 s, and an idle timeout of 30 min. The
      client allows 100 streams until the server's initial settings arrive, and a grpc-go server sets no limit
      (`handleSettings` in http2_client.go, `MaxConcurrentStreams`). It uses the system's keep-alive times
      (grpc-go#6834), so on Linux the first probe is sent after two hours. Its reconnect back-off grows from 1 s to
      120 s (`DefaultConfig` in backoff/backoff.go).
    - HAProxy: `http-reuse safe`, `pool-purge-delay 5s`, `timeout connect` unset.
    - nginx: `proxy_connect_timeout 60s`, no `keepalive` to upstreams. It asks the server to close each connection, so
      its own ports are taken not to enter TIME_WAIT, which lasts 60 s on Linux (`TCP_TIMEWAIT_LEN`).
    - redis-py: `defaults.py` has the connect timeout and the keep-alive times. Connections stay open for ever.
    - SQLAlchemy: `QueuePool` keeps five connections for ever, and psycopg 3.3 gives a dial 130 s.

    The ping timeout is 15 s in Go's HTTP/2 client (x/net 0.20) and 20 s in gRPC's, which also uses it as the socket's
    `TCP_USER_TIMEOUT` (`newHTTP2Client`).
    """

    versions: ClassVar = {
        "tcp": {},
        "go-net-http@1.22": {
            "max_idle": 2,
            "connect_timeout_s": 30.0,
            "keep_alive_s": 30.0,
            "keep_alive_every_s": 30.0,
        },
        "go-net-http@1.23": {
            "max_idle": 2,
            "connect_timeout_s": 30.0,
            "keep_alive_s": 30.0,
            "keep_alive_every_s": 15.0,
        },
        "go-database-sql@1.23": {"max_idle": 2, "idle_timeout_s": _FOR_EVER_S, "waits_for_own_dial": True},
        "grpc-go@1.60": {
            "streams": None,
            "max_connections": 1,
            "max_idle": 1,
            "idle_timeout_s": 1800.0,
            "connect_timeout_s": 20.0,
            "keep_alive_s": 7200.0,
            "ping_timeout_s": 20.0,
            "pings_set_user_timeout": True,
            "reconnect_backoff_s": 1.0,
        },
        "haproxy@2.8": {"idle_timeout_s": 5.0},
        "nginx@1.24": {"max_idle": 0, "idle_timeout_s": 60.0, "connect_timeout_s": 60.0, "time_wait_s": 0.0},
        "redis-py@8.2": {
            "idle_timeout_s": _FOR_EVER_S,
            "connect_timeout_s": 5.0,
            "keep_alive_s": 30.0,
            "keep_alive_every_s": 5.0,
            "keep_alive_probes": 3,
            "waits_for_own_dial": True,
        },
        "sqlalchemy@2.1": {
            "max_idle": 5,
            "idle_timeout_s": _FOR_EVER_S,
            "connect_timeout_s": 130.0,
            "waits_for_own_dial": True,
        },
    }

    _product_defaults: ClassVar = {"Linux": ("rto_min", "rto_initial", "time_wait")}

    streams: int | None = setting("integer", "concurrent requests per connection", 1, at_least=1, words=NEVER)
    max_connections: int | None = setting(
        "integer",
        "connections per client instance and address",
        None,
        at_least=1,
        example="10",
        left_out="unlimited",
        tuning=CONCURRENCY_CAP,
    )
    max_idle: int | None = setting(
        "integer", "idle connections that are kept open", None, at_least=0, example="2", left_out="unlimited"
    )
    idle_timeout_s: float = setting("duration", "how long an idle connection is kept", 90.0, above=0)
    connect_timeout_s: float | None = setting(
        "duration", "the timeout for opening a connection", None, above=0, words=NEVER, example="1s"
    )
    tls: bool = setting("flag", "add one round trip to connection setup (TLS 1.3)", False)
    segment_bytes: float = setting("size", "the maximum segment size", SEGMENT_BYTES, **SIZE)
    initial_window: int = setting("integer", "the initial congestion window, in segments", 10, at_least=1)
    receive_window_bytes: float = setting("size", "the maximum bytes in flight", RECEIVE_WINDOW_BYTES, **SIZE)
    rto_min_s: float = setting("duration", "the minimum retransmission timeout", 0.2, above=0)
    rto_initial_s: float = setting("duration", "the initial retransmission timeout of a handshake", 1.0, above=0)
    rto_max_s: float = setting("duration", "the maximum retransmission timeout", 120.0, above=0)
    retries: int = setting("integer", "the maximum retransmissions of a segment", 15, at_least=0)
    dial_retries: int = setting(
        "integer", "a dial lasts as long as this many retransmissions with doubling timeouts would", 6, at_least=0
    )
    keep_alive_s: float | None = setting(
        "duration", "idle time before the first keep-alive probe", None, above=0, words=NEVER, example="15s"
    )
    keep_alive_every_s: float = setting("duration", "the interval between keep-alive probes", 75.0, above=0)
    keep_alive_probes: int = setting("integer", "unanswered probes that close a connection", 9, at_least=1)
    min_connections: int = setting(
        "integer",
        "connections that are opened with the first request and kept open",
        0,
        at_least=0,
        at_most=MAX_PREOPENED,
        example="10",
        also=("min idle", "minimum idle", "min conns"),
    )
    max_connection_age_s: float | None = setting(
        "duration",
        "age after which a connection takes no new requests",
        None,
        above=0,
        words=NEVER,
        example="1min",
        also=("max age", "max lifetime", "conn max lifetime", "max connection duration"),
    )
    max_requests_per_connection: int | None = setting(
        "integer",
        "number of requests after which a connection is retired",
        None,
        at_least=1,
        at_most=MAX_COUNT,
        words=NEVER,
        example="1000",
        also=("max requests", "keepalive requests"),
    )
    ping_s: float | None = setting(
        "duration",
        "idle time before HTTP/2 pings the server",
        None,
        above=0,
        words=NEVER,
        example="15s",
        also=(
            "read idle timeout",
            "keepalive time",
            "ping interval",
            "http2 ping",
            "send ping timeout",
            "http2 keep alive interval",
        ),
    )
    ping_timeout_s: float = setting(
        "duration",
        "time after which an unanswered ping closes the connection",
        15.0,
        above=0,
        needs="ping",
        also=("keepalive timeout", "http2 keep alive timeout"),
    )
    user_timeout_s: float | None = setting(
        "duration",
        "time after which unacknowledged data closes the connection",
        None,
        above=0,
        words=NEVER,
        example="20s",
        also=("tcp user timeout",),
    )
    pings_set_user_timeout: bool = False
    connect_cpu_s: float = setting(
        "duration", "the client's CPU work for each new connection", 0.0, at_least=0, example="1ms"
    )
    local_ports: int | None = setting(
        "integer",
        "local ports per client instance and address",
        None,
        at_least=1,
        at_most=65535,
        example="64512",
        left_out=f"{LOCAL_PORTS:,}; unlimited for traffic",
        also=("ephemeral ports", "ip local port range"),
    )
    time_wait_s: float = setting(
        "duration", "how long a port stays in use after the client closes its connection", 60.0, at_least=0
    )
    waits_for_own_dial: bool = False
    reconnect_backoff_s: float | None = setting(
        "duration",
        "the wait after a failed dial, in which calls fail at once; it grows by a factor of 1.6, ±20 %",
        None,
        at_least=0.001,
        words=NEVER,
        example="1s",
        also=("base delay", "initial reconnect backoff"),
    )
    max_reconnect_backoff_s: float = setting(
        "duration", "the longest wait between dials, before jitter", 120.0, at_least=0.001, also=("max delay",)
    )
    syn_linear_timeouts: int = setting(
        "integer",
        "retransmissions of a SYN after which the timeout does not double; 0 before Linux 6.5",
        4,
        at_least=0,
        at_most=127,
        also=("tcp syn linear timeouts",),
    )
    tail_loss_probe: bool = setting("flag", "the first retransmission of data does not double the timeout", True)
    processes: int = 1
    """The processes of a client that each have their own connections. The pool's sizes are the sums for all."""

    @property
    def dials_per_request(self) -> bool:
        """Whether a request that dials waits for that very connection."""
        return self.streams == 1 and (self.max_idle == 0 or (self.waits_for_own_dial and not self.min_connections))

    @property
    def syn_retransmissions(self) -> int:
        """How often a SYN is repeated. Linux adds the linear timeouts to `dial_retries`, but also ends a dial at the
        time that it would end without them (`tcp_write_timeout`)."""
        retries, linear = min(self.dial_retries, _MAX_DOUBLINGS), self.syn_linear_timeouts
        timeout_s = self._syn_timeout_s
        limit_s = math.fsum(timeout_s(count) for count in range(retries + 1))
        timeouts_s = [timeout_s(count - linear) for count in range(retries + linear + 1)]
        repeated = sum(math.fsum(timeouts_s[: count + 1]) < limit_s for count in range(retries + linear))
        return repeated + self.dial_retries - retries

    def _syn_timeout_s(self, doublings: int) -> float:
        return min(self.rto_initial_s * 2.0 ** max(doublings, 0), self.rto_max_s)

    @property
    def unanswered_dial_s(self) -> float:
        """The time after which the kernel gives up a dial that gets no answer."""
        counts = range(self.syn_retransmissions + 1)
        return math.fsum(self._syn_timeout_s(count - self.syn_linear_timeouts) for count in counts)

    @property
    def unacknowledged_s(self) -> float | None:
        """The socket's `TCP_USER_TIMEOUT`: how long sent data may remain unacknowledged, in seconds."""
        return self.user_timeout_s or (self.ping_timeout_s if self.ping_s and self.pings_set_user_timeout else None)

    @property
    def closes_spare_connections(self) -> bool:
        """Whether the pool can open more connections than it keeps, so that it reconnects under load."""
        return closes_spare_connections(self.streams, self.max_idle, self.max_connections)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.receive_window_bytes < self.segment_bytes:
            text = f"got {self.receive_window_bytes:g} B; must hold a segment of {self.segment_bytes:g} B"
            yield InputProblem(("receive_window",), f"{text}; write e.g. receive_window: 64KiB")
        for key, wait_s in (("rto_min", self.rto_min_s), ("rto_initial", self.rto_initial_s)):
            if wait_s > self.rto_max_s:
                text = f"got {format_duration(wait_s)} with rto_max {format_duration(self.rto_max_s)}"
                yield InputProblem((key,), f"{text}; must be at most rto_max; raise rto_max")
        for key in ("keep_alive_every", "keep_alive_probes"):
            if key in given and self.keep_alive_s is None:
                yield InputProblem((key,), "there is no keep_alive; add keep_alive: 15s, or remove it", is_idle=True)
        if "max_reconnect_backoff" in given and self.reconnect_backoff_s is None:
            text = "there is no reconnect_backoff; add reconnect_backoff: 1s, or remove it"
            yield InputProblem(("max_reconnect_backoff",), text, is_idle=True)
        if "reconnect_backoff" in given and self.reconnect_backoff_s and self.dials_per_request:
            text = "each request dials its own connection; remove it, or give the call a retry with a backoff"
            yield InputProblem(("reconnect_backoff",), text, is_idle=True)
        if self.ping_s is not None and self.streams == 1:
            text = "HTTP/1.1 has no pings; write streams: 100 for HTTP/2, or user_timeout: 20s instead"
            yield InputProblem(("ping",), text, is_idle=True)
        for key, most in (("max_connections", self.max_connections), ("max_idle", self.max_idle)):
            if most is not None and self.min_connections > most:
                text = f"got {self.min_connections} with {key} {most}; must be at most {key}; raise {key}"
                yield InputProblem(("min_connections",), text)


def closes_spare_connections(streams: int | None, max_idle: int | None, max_connections: int | None) -> bool:
    """Return whether a pool with these settings opens a connection per concurrent call, and keeps fewer."""
    return streams == 1 and max_idle is not None and max_idle < (max_connections or MAX_COUNT)


Transport = Ideal | Udp | Tcp


def first_window_bytes(transport: Transport) -> float:
    """Return the size of the part of a message that is sent at once on an idle path."""
    tcp = transport if isinstance(transport, Tcp) else Tcp()
    initial_bytes = tcp.initial_window * tcp.segment_bytes
    return initial_bytes if isinstance(transport, Udp) else min(initial_bytes, transport.receive_window_bytes)


@dataclass(frozen=True, slots=True)
class ServerConnectionLimits:
    """Server-side limits on the `Tcp` connections of each instance; None means no limit.

    With `sessions`, only that many connections are served at once, and others wait for up to `session_wait_s`.
    """

    max_connections: int | None = None
    keep_alive_s: float | None = None
    max_age_s: float | None = None
    max_requests: int | None = None
    sessions: int | None = None
    session_wait_s: float = 0.0
    accept_cpu_s: float | None = None
    """The CPU work for each new connection, in core-seconds."""
    backlog: int | None = None
    """The limit of the accept queue, as given to listen(2)."""


@dataclass(frozen=True)
class HealthCheck(Settings):
    """Active health checks that a client runs on its servers, following the rules of `system`.

    A probe is a request, or a connection; it fails when it is refused or reset, returns an error, or times out.

    HAProxy: `inter`, `fall`, `rise` of a `server` line with `check`; `fastinter` and `downinter` are `inter` where they
    are not set, and so is the time for a whole check without `timeout check` (configuration manual, section 5.2;
    `srv_getinter` and `process_chk_conn` in its check.c). nginx Plus: `interval`, `fails`, `passes` of `health_check`,
    and `proxy_connect_timeout` and `proxy_read_timeout` (ngx_http_upstream_hc_module, ngx_http_proxy_module). Amazon
    Route 53: request interval, failure threshold, 4 s for a connection (Developer Guide, Values that you specify when
    you create or update health checks); here it is one checker, not a majority of many. Envoy has rules of its own
    (`sim.systems.registries.envoy_checks`), and no defaults for its main settings; these are the defaults of Envoy
    Gateway (`ActiveHealthCheck` in api/v1alpha1, at 0082053d)."""

    versions: ClassVar = {
        "haproxy@2.6": {},
        "nginx-plus@r31": {"interval_s": 5.0, "fall": 1, "rise": 1, "timeout_s": 60.0},
        "route53@2024": {"interval_s": 30.0, "fall": 3, "rise": 3, "timeout_s": 4.0},
        "envoy": {"interval_s": 3.0, "fall": 3, "rise": 1, "timeout_s": 1.0, "panic": 0.5},
    }

    system: str
    interval_s: float = setting(
        "duration", "the time from the end of one probe to the next", 2.0, above=0, tuning=PROBE_INTERVAL
    )
    fast_interval_s: float = setting(
        "duration",
        "the probe interval while a server is changing state",
        None,
        above=0,
        example="500ms",
        left_out="`interval`",
    )
    down_interval_s: float = setting(
        "duration",
        "the interval while a server is marked down",
        None,
        above=0,
        example="5s",
        left_out="`interval`",
        also=("unhealthy interval",),
    )
    timeout_s: float = setting(
        "duration",
        "how long a probe may take",
        None,
        above=0,
        example="1s",
        left_out="`interval`",
        tuning=PROBE_TIMEOUT,
    )
    fall: int = setting(
        "integer",
        "consecutive failures that mark a server down",
        3,
        at_least=1,
        tuning=FAILURE_THRESHOLD,
        also=("unhealthy threshold",),
    )
    rise: int = setting(
        "integer", "consecutive successes that mark a server up", 2, at_least=1, also=("healthy threshold",)
    )
    endpoint: str | None = setting(
        "name", "the endpoint to call; without it, a probe only opens a connection", None, example="health"
    )
    unhealthy_edge_interval_s: float | None = setting(
        "duration",
        "the interval after a failure of a server that is still up",
        None,
        above=0,
        example="1s",
        left_out="`down_interval`",
    )
    healthy_edge_interval_s: float | None = setting(
        "duration",
        "the interval after a success of a server that is still down",
        None,
        above=0,
        example="1s",
        left_out="`interval`",
    )
    interval_jitter_s: float = setting(
        "duration", "the longest random time that is added to an interval", 0.0, at_least=0, example="1s"
    )
    panic: float = setting(
        "percentage",
        "the share of healthy servers below which all servers get calls",
        0.0,
        at_least=0.0,
        at_most=1.0,
        example="50%",
        also=("healthy panic threshold", "panic threshold"),
    )

    @property
    def is_envoy(self) -> bool:
        return self.system == "envoy"

    def __post_init__(self) -> None:
        for name in ("fast_interval_s", "down_interval_s", "timeout_s"):
            if getattr(self, name) is None:
                object.__setattr__(self, name, self.interval_s)
