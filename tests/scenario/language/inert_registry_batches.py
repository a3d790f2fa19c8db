"""Cases for batches at a server, and for the requests that a slowdown counts."""

from tests.scenario.language.inert_cases import Case, case

SYSTEM = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 2s}
services:
  gpu:
    concurrency: {threads: 8}
    batch: {size: 4, wait: 10ms, takes: 10ms, each: 1ms}
    slowdown: [{requests: 20, times: 2}]
traffic: {users: {to: gpu, arrivals: poisson(200/s)}}
"""
BATCH = "services.gpu.batch"

CASES: dict[str, Case] = {
    "ServiceForm.batch": case(SYSTEM, BATCH, "{size: 2, takes: 1ms}"),
    "ServiceForm.slowdown_counts": case(SYSTEM, "services.gpu.slowdown_counts", "running"),
    "Batching.size": case(SYSTEM, f"{BATCH}.size", "6"),
    "Batching.wait": case(SYSTEM, f"{BATCH}.wait", "1ms"),
    "Batching.takes": case(SYSTEM, f"{BATCH}.takes", "exponential(5ms)"),
    "Batching.each": case(SYSTEM, f"{BATCH}.each", "0.1ms"),
}
