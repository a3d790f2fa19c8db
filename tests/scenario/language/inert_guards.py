"""Two ways to write each parameter of breakers and of ejection, which give different results."""

EJECTING = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {cores: 9, steps: [{call: db}]}
  db: {instances: 5, cpu: exponential(8ms), fail: 20%}
traffic:
  users: {to: api, arrivals: poisson(400/s)}
failures:
  x: {at: 700ms, crash: db-1, for: 700ms}
"""


def pairs(name: str, common: str, **ways: tuple[str, str]) -> dict[str, tuple[str, str]]:
    """For each key two ways to write it, beside what all have that they do not say otherwise."""

    def written(way: str) -> str:
        values = dict(part.split(": ") for part in f"{common}, {way}".split(", "))
        return f"{{{name}: {{{', '.join(f'{key}: {value}' for key, value in values.items())}}}}}"

    return {f"{name}.{key}": (written(one), written(other)) for key, (one, other) in ways.items()}


BREAKERS = {
    **pairs(
        "resilience4j@2.4",
        "open_for: 100ms",
        failures=("window: 20", "window: 20, failures: 30%"),
        slow_calls=("window: 20, slow_after: 10ms", "window: 20, slow_after: 10ms, slow_calls: 50%"),
        slow_after=("window: 20, slow_calls: 40%, slow_after: 9ms", "window: 20, slow_calls: 40%, slow_after: 20ms"),
        window=("window: 10, failures: 40%", "window: 20, failures: 40%"),
        seconds=("minimum: 40, failures: 20%", "minimum: 40, failures: 20%, seconds: 1"),
        minimum=("minimum: 40, failures: 15%", "minimum: 80, failures: 15%"),
        open_for=("window: 20, failures: 30%, open_for: 100ms", "window: 20, failures: 30%, open_for: 300ms"),
        trials=("window: 20, failures: 30%, trials: 3", "window: 20, failures: 30%"),
        trials_for=("window: 20, failures: 30%", "window: 20, failures: 30%, trials_for: 5ms"),
    ),
    **pairs(
        "polly@8.7",
        "minimum: 10, open_for: 500ms",
        failures=("failures: 10%", "failures: 30%"),
        window=("minimum: 200, window: 500ms", "minimum: 200, window: 2s"),
        minimum=("minimum: 10", "minimum: 90"),
        open_for=("open_for: 500ms", "open_for: 900ms"),
    ),
    **pairs(
        "gobreaker@2.4",
        "failures: 1, open_for: 100ms",
        failures=("failures: 1", "failures: 2"),
        open_for=("open_for: 100ms", "open_for: 200ms"),
        trials=("trials: 1", "trials: 3"),
    ),
    **pairs(
        "hystrix@1.5",
        "failures: 20%, open_for: 100ms, every: 100ms",
        failures=("failures: 20%", "failures: 30%"),
        window=("minimum: 50, window: 100ms", "minimum: 50, window: 1s"),
        every=("every: 100ms", "every: 300ms"),
        minimum=("minimum: 20", "minimum: 200"),
        open_for=("open_for: 100ms", "open_for: 300ms"),
    ),
}
RATES = "deviations: 0.1, servers: 2, requests: 2, share: 60%, out_for: 200ms, sweep: 100ms"
SHARES = (
    "deviations: 99, failures: 10%, failure_servers: 2, failure_requests: 2, share: 60%, out_for: 200ms, sweep: 100ms"
)
ERRORS = "errors: 2, share: 60%, out_for: 200ms, sweep: 100ms, panic: 0%"
EJECTIONS = {
    **pairs(
        "envoy",
        ERRORS,
        errors=("errors: 2", "errors: none"),
        gateway_errors=("errors: none", "errors: none, gateway_errors: 1"),
        longest=("longest: 200ms", "longest: 1s"),
        jitter=("jitter: 0s", "jitter: 300ms"),
        at_least_one=("share: 10%", "share: 10%, at_least_one: true"),
        panic=("panic: 0%", "panic: 90%"),
    ),
    **{
        key: way
        for name in ("envoy", "grpc")
        for key, way in (
            pairs(
                name,
                RATES,
                sweep=("sweep: 100ms", "sweep: 300ms"),
                out_for=("out_for: 200ms", "out_for: 500ms"),
                share=("share: 20%", "share: 60%"),
                deviations=("deviations: 0.1", "deviations: 1.5"),
                servers=("servers: 2", "servers: 6"),
                requests=("requests: 2", "requests: 50"),
            )
            | pairs(
                name,
                SHARES,
                failures=("failures: none", "failures: 10%"),
                failure_servers=("failure_servers: 2", "failure_servers: 6"),
                failure_requests=("failure_requests: 2", "failure_requests: 50"),
            )
        ).items()
    },
    **pairs("grpc", RATES, longest=("longest: 200ms", "longest: 1s")),
    **pairs(
        "linkerd",
        "failures: 2, out_for: 100ms",
        failures=("failures: 2", "failures: 3"),
        out_for=("out_for: 100ms", "out_for: 300ms"),
        longest=("longest: 100ms", "longest: 1s"),
        jitter=("jitter: 0", "jitter: 2"),
    ),
    **pairs(
        "finagle",
        "failures: 2, out_for: 100ms",
        failures=("failures: 2", "failures: 3"),
        successes=("window: 100ms, successes: 50%", "window: 100ms, successes: 90%"),
        window=("successes: 90%, window: 100ms", "successes: 90%, window: 500ms"),
        minimum=("window: 100ms, successes: 90%, minimum: 1", "window: 100ms, successes: 90%, minimum: 50"),
        out_for=("out_for: 100ms", "out_for: 300ms"),
        longest=("longest: 100ms", "longest: 1s"),
    ),
}
