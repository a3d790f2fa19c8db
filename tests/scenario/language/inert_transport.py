"""Cases for the keys of transports: links that lose and are narrow, servers that die and come back."""

from tests.scenario.language.inert_cases import Case, case

WIRED = """\
scenario: s
run: {duration: 4s, warmup: 400ms, drain: 2s, window: 500ms}
nodes: {app: {count: 2, zones: [a, b], cores: 2}, far: {count: 2, zones: [b, c], cores: 2}}
network: {same_zone: {latency: 1ms}, across_zones: {latency: 10ms, loss: 3%, bandwidth: 20Mbps}, transport: TRANSPORT}
services:
  api: {nodes: app, instances: 2, steps: [{cpu: exponential(1ms)}, {call: db}]}
  db: {nodes: far, instances: 2, io: exponential(5ms), request: 1kB, response: 30kB}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(60/s), timeout: 1s}
  rare: {to: db, from: {zone: a}, arrivals: poisson(1/s), timeout: 3s}
failures:
  host: {at: 800ms, crash: far-2, for: 900ms}
"""


def wired(transport: str) -> str:
    return WIRED.replace("TRANSPORT", transport)


TCP = {
    "streams": ("2", "100"),
    "max_connections": ("1", "2"),
    "max_idle": ("0", "1"),
    "idle_timeout": ("1ms", "200ms"),
    "connect_timeout": ("15ms", "50ms"),
    "tls": ("true", "false"),
    "segment": ("500B", "3kB"),
    "initial_window": ("2", "20"),
    "receive_window": ("4kB", "12kB"),
    "rto_min": ("50ms", "400ms"),
    "rto_initial": ("100ms", "500ms"),
    "rto_max": ("1s", "1100ms"),
    "retries": ("0", "1"),
    "dial_retries": ("0", "1"),
    "syn_linear_timeouts": ("0", "1"),
    "tail_loss_probe": ("false",),
    "keep_alive": ("100ms", "400ms"),
    "min_connections": ("2", "5"),
    "max_connection_age": ("100ms", "400ms"),
    "max_requests_per_connection": ("1", "5"),
    "user_timeout": ("100ms", "400ms"),
    "connect_cpu": ("1ms", "5ms"),
    "local_ports": ("1", "2"),
}
LONGER = "services.db.io=300ms;run.duration=6s;failures.host.for=4s;network.across_zones.loss=null;"
LONGER += "traffic.users.timeout=none"
PROBING = {
    "keep_alive_every": ("keep_alive_every: 50ms", "keep_alive_every: 200ms"),
    "keep_alive_probes": (
        "keep_alive_every: 50ms, keep_alive_probes: 1",
        "keep_alive_every: 50ms, keep_alive_probes: 4",
    ),
}
ALSO = {"rto_max": "defaults.calls.timeout=none;traffic.users.timeout=none;network.across_zones.loss=30%"}
# The first probe matters if it finds a restarted host, which has lost a request that it had acknowledged.
ALSO["keep_alive"] = LONGER.replace("host.for=4s", "host.for=20ms").replace("io=300ms", "io=1s")
ALSO["syn_linear_timeouts"] = ALSO["rto_max"]
PLACE = "network.transport"
DIALLING = WIRED.replace("TRANSPORT", "{tcp: {max_idle: 0}}").rpartition("  host:")[0]
RESOLVED = DIALLING + "  x: {at: 800ms, dns_outage: db, for: 1s}\n"
AT_RANDOM = DIALLING + "  x: {dns_outage: [db, api], mtbf: 500ms, mttr: 6s, common_cause: 50%}\n"
SERVER = {
    "accept_cpu": ("1ms", "5ms"),
    "max_connections": ("1", "3"),
    "keep_alive": ("30ms", "200ms"),
    "max_connection_age": ("100ms", "400ms"),
    "max_requests_per_connection": ("1", "5"),
}
PINGED = wired("{tcp: {streams: 100, ping: 100ms, ping_timeout: 300ms}}")
REDIALLING = wired("{grpc-go: {reconnect_backoff: 300ms}}").replace("crash: far-2", "crash: db-2")
NAMED = DIALLING.replace("failures:", "registry: {dns: {nodes: far, timeout: 200ms}}").replace("3%", "15%")
POOLED = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 1s, window: 500ms}
stores: {db: {postgres: {replicas: 0, read_cpu: 20ms, pgbouncer: {default_pool_size: 2, query_wait_timeout: 200ms}}}}
traffic: {users: {to: db.read, arrivals: poisson(40/s), transport: tcp}}
"""
FORKING = POOLED.replace("pgbouncer: {default_pool_size: 2, query_wait_timeout: 200ms}", "accept_cpu: 200ms")
UNPLUGGED = """\
scenario: s
run: {duration: 60s, warmup: 0s, drain: 5s, window: 10s}
nodes: {app: {zones: [a]}}
services: {api: {nodes: app, io: 1ms}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(1/s), transport: tcp, timeout: 4s}}
failures: {host: {at: 1s, crash: app-1}}
"""
POOLER = "stores.db.postgres.pgbouncer"
TRANSPORT: dict[str, Case] = {
    **{f"ServiceForm.{key}": case(wired("tcp"), f"services.db.{key}", *values) for key, values in SERVER.items()},
    "NetworkForm.subnet": case(UNPLUGGED, "network.subnet", "all"),
    "CallPolicyForm.profile": case(wired("ideal"), "defaults.calls.profile", "grpc-go", "nginx"),
    "CallForm.profile": case(wired("ideal"), "services.api.steps.1.profile", "grpc-go", "nginx"),
    "Tcp.time_wait": case(wired("{tcp: {max_idle: 0, local_ports: 9}}"), f"{PLACE}.tcp.time_wait", "1s"),
    "ServiceForm.backlog": case(
        wired("{tcp: {max_idle: 0}}"), "services.db.backlog", "1", also="services.db.accept_cpu=50ms"
    ),
    "Postgres.accept_cpu": case(FORKING, "stores.db.postgres.accept_cpu", "5ms"),
    "Postgres.backlog": case(FORKING, "stores.db.postgres.backlog", "1"),
    "Tcp.reconnect_backoff": case(REDIALLING, f"{PLACE}.grpc-go.reconnect_backoff", "2s", "none"),
    "Tcp.max_reconnect_backoff": case(REDIALLING, f"{PLACE}.grpc-go.max_reconnect_backoff", "100ms"),
    "Tcp.ping": case(PINGED, f"{PLACE}.tcp.ping", "400ms"),
    "Tcp.ping_timeout": case(PINGED, f"{PLACE}.tcp.ping_timeout", "50ms"),
    "Dns.resolver": case(NAMED, "registry.dns.resolver", "musl"),
    "Dns.timeout": case(NAMED, "registry.dns.timeout", "100ms"),
    "Dns.attempts": case(NAMED, "registry.dns.attempts", "1"),
    "Dns.ndots": case(NAMED, "registry.dns.ndots", "5"),
    "Postgres.pgbouncer": case(POOLED, POOLER, "null"),
    "PgBouncer.pool_mode": case(POOLED, POOLER, "{default_pool_size: 2, pool_mode: transaction}"),
    "PgBouncer.default_pool_size": case(POOLED, f"{POOLER}.default_pool_size", "1"),
    "PgBouncer.max_client_conn": case(POOLED, f"{POOLER}.max_client_conn", "2"),
    "PgBouncer.query_wait_timeout": case(POOLED, f"{POOLER}.query_wait_timeout", "5ms"),
    "CallForm.transport": case(
        wired("ideal"), "services.api.steps", *(f"[{{call: db, transport: {name}}}]" for name in ("udp", "tcp"))
    ),
    "DnsOutageForm.at": case(RESOLVED, "failures.x.at", "500ms", "1200ms"),
    "DnsOutageForm.for": case(RESOLVED, "failures.x.for", "6s", "7s"),
    "DnsOutageForm.repeat": case(RESOLVED, "failures.x.repeat", "6s", "8s", also="run.duration=12s"),
    "DnsOutageForm.dns_outage": case(RESOLVED, "failures.x.dns_outage", "api", "[api, db]"),
    "DnsOutageForm.mtbf": case(AT_RANDOM, "failures.x.mtbf", "300ms", "exponential(1s)"),
    "DnsOutageForm.mttr": case(AT_RANDOM, "failures.x.mttr", "300ms", "7s", also="run.duration=12s"),
    "DnsOutageForm.outages": case(
        DIALLING + "  x: {dns_outage: [db, api], outages: outages.csv}\n", "failures.x.outages", "later.csv"
    ),
    "DnsOutageForm.common_cause": case(AT_RANDOM, "failures.x.common_cause", "10%", "100%", also="run.duration=12s"),
    "NetworkForm.transport": case(wired("tcp"), PLACE, "udp", "go-net-http@1.22", "{grpc-go@1.60: {tls: true}}"),
    "CallPolicyForm.transport": case(wired("ideal"), "defaults.calls.transport", "udp", "tcp"),
    "TrafficForm.transport": case(wired("ideal"), "traffic.users.transport", "udp", "tcp"),
    "Ideal.resend": case(wired("ideal"), PLACE, "{ideal: {resend: 100ms}}", "{ideal: {resend: 50ms}}"),
    "Udp.datagram": case(wired("udp"), PLACE, "{udp: {datagram: 500B}}", "{udp: {datagram: 9kB}}"),
    **{
        f"Tcp.{key}": case(
            wired("tcp"),
            PLACE,
            *(f"{{tcp: {{{key}: {value}}}}}" for value in values),
            as_is=key not in ("tls", "dial_retries"),
            also=ALSO.get(key, ""),
        )
        for key, values in TCP.items()
    },
    **{
        f"Tcp.{key}": case(
            wired("tcp"),
            PLACE,
            *(f"{{tcp: {{keep_alive: 100ms, {value}}}}}" for value in values),
            as_is=False,
            also=LONGER,
        )
        for key, values in PROBING.items()
    },
}
