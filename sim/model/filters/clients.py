"""Retry policies of real clients, in scenario syntax. A scenario selects one with, for example, `retry:
envoy`."""

from collections.abc import Mapping
from typing import Any

CLIENTS: dict[str, Mapping[str, Any]] = {
    "envoy": {
        "attempts": 2,
        "backoff": {"initial": "25ms", "factor": 2, "max": "250ms", "jitter": "full"},
        "on": ["error", "timeout", "refused", "reset", "shed"],
        "budget": {"envoy": {"share": "0%", "at_least": 3}},
    },
    "istio": {
        "attempts": 3,
        "backoff": {"initial": "25ms", "factor": 2, "max": "250ms", "jitter": "full"},
        "on": ["refused", "connect_timeout"],
        "server": "untried",
        "budget": "none",
    },
    "istio_grpc": {
        "attempts": 3,
        "backoff": {"initial": "25ms", "factor": 2, "max": "250ms", "jitter": "full"},
        "on": ["refused", "shed", "connect_timeout"],
        "server": "untried",
        "budget": "none",
    },
    "haproxy": {
        "attempts": 4,
        "backoff": "none",
        "on": ["refused", "connect_timeout"],
        "server": "another",
        "budget": "none",
    },
    "nginx": {
        "attempts": 1000,
        "backoff": "none",
        "on": ["timeout", "refused", "reset"],
        "server": "once",
        "budget": "none",
    },
    "grpc": {
        "attempts": 4,
        "backoff": {"initial": "100ms", "factor": 2, "max": "1s", "jitter": "20%"},
        "on": ["refused", "reset", "shed", "unavailable", "connect_timeout"],
        "budget": "none",
    },
    "resilience4j": {"attempts": 3, "backoff": "500ms", "budget": "none"},
    "polly": {"attempts": 4, "backoff": "2s", "budget": "none"},
}
"""Retry presets by client. All treat a connect timeout as a connection failure: no server has seen the request.

- `envoy`: `retry_on: 5xx` (`RetryStateImpl`, `JitteredExponentialBackOffStrategy`), and a cluster's usual limit of 3
  retries at one time (circuit_breaker.proto). It does not retry when it knows no server.
- `istio`: version 1.30, `route/retry/retry.go`: `connect-failure,refused-stream,unavailable,cancelled`. It retries no
  HTTP status, so a request that a server sheds with 503 or 429 fails. Its clusters have no limit of retries.
- `istio_grpc`: the same policy for gRPC calls, where it also retries a request that is shed with `UNAVAILABLE`.
- `haproxy`: version 2.6 with `retries 3` and `option redispatch` (`back_handle_st_cer` in src/backend.c) and the
  default `retry-on conn-failure`. If a server dies at work, HAProxy closes the client's connection, and many clients
  then ask again by themselves: add `reset` to `on` for these. Requests that a hash or a cookie binds to a server go to
  the same one again, after 1 s each time; here they leave at once, and the cookie decides where they go.
- `nginx`: version 1.22, `proxy_next_upstream error timeout` (`ngx_http_upstream_next`). It asks each server once.
- `grpc`: gRPC retries only where it is told to. These are the values of the example in gRFC A6, which repeats
  `UNAVAILABLE`. What has not left the client, it repeats in any case ("Transparent Retries").
- `resilience4j`: version 2.4, `RetryConfig`. It repeats after any exception.
- `polly`: version 8.7, `RetryStrategyOptions`. It repeats after any exception."""


PRESET_SOURCES = {
    "envoy": "Envoy does with `retry_on: 5xx`; without a retry policy, it makes none",
    "istio": "Istio does by default for HTTP",
    "istio_grpc": "Istio does by default for gRPC",
    "haproxy": "HAProxy does with `option redispatch`; without it, see `profile: haproxy`",
    "nginx": "nginx does by default",
    "grpc": "gRPC does with the example policy of gRFC A6; without a retry policy, it makes none",
    "resilience4j": "resilience4j's `Retry` does by default",
    "polly": "Polly's retry strategy does by default",
}
"""The configuration that each preset imitates. It completes "retries failed calls as …"."""
