"""`read_timeout` limits silence, `total_timeout` all attempts together, and size limits refuse messages."""

import pytest

from tests.engine.single_request import SingleRequest, simulate_request

FILE = """
scenario: s
run: {duration: 100s, warmup: 0s}
nodes: {front: {zones: [a]}, middle: {zones: [a]}, back: {zones: [b]}}
network: {same_zone: {latency: 1ms}, across_zones: {latency: 1ms}}
services:
  proxy: {nodes: front, steps: [{call: files}], calls: {default: {read_timeout: 2s}}}
  files: {nodes: back, steps: [{io: 10ms}]}
traffic: {users: {to: proxy, arrivals: {once: 1s}, timeout: 90s}}
"""
CALL = "services.proxy.calls.default"
READ_TIMEOUT_S, SENT_S, FAULT_S = 2.0, 1.0, 6.0
TRANSPORTS = ("ideal", "tcp", "grpc-go")
BOTTLENECKS = {
    "interface": {"services.files.bandwidth": "8Mbps"},
    "link": {"network.across_zones.bandwidth": "8Mbps"},
    "first come": {"network.across_zones.bandwidth": "8Mbps", "network.across_zones.sharing": "first_come"},
    "call": {f"{CALL}.bandwidth": "8Mbps"},
    "unbuffered": {"services.files.bandwidth": "8Mbps", "services.files.buffering": "false"},
    "window": {"network.across_zones.latency": "50ms", "WINDOW": "100kB"},
}
"""Limits with which 10 MB take 10 s."""
STALLS = {"partition": "partition: [{node: back-1}, {node: front-1}]", "dead host": "crash: back-1"}
CHAIN = {
    "services.proxy.steps": "[{call: inner}]",
    "services.proxy.forwards_sizes": "true",
    "services.inner": "{nodes: middle, forwards_sizes: true, steps: [{call: files}, {io: 100ms}]}",
    "services.files.response": "10MB",
    "services.files.bandwidth": "8Mbps",
}


def request_with(changes: dict[str, str]) -> SingleRequest:
    return simulate_request(FILE, changes)


def ending(request: SingleRequest) -> tuple[bool, float]:
    """Return whether the only request has succeeded, and when it has ended."""
    return request.outcome == "ok", SENT_S + request.latency_s


def attempts(request: SingleRequest, call: str = "proxy.main → files.main") -> dict[str, int]:
    return {outcome: count for outcome, count in request.run.scope("call", call).attempts.items() if count}


def transfer(transport: str, bottleneck: str, message: str) -> dict[str, str]:
    changes = {**BOTTLENECKS[bottleneck], f"services.files.{message}": "10MB"}
    window = changes.pop("WINDOW", None)
    return changes | {f"{CALL}.transport": f"{{{transport}: {{receive_window: {window}}}}}" if window else transport}


@pytest.mark.parametrize("message", ["response", "request"])
@pytest.mark.parametrize("bottleneck", BOTTLENECKS)
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_steady_transfer_outlasts_the_read_timeout(transport: str, bottleneck: str, message: str) -> None:
    changes = transfer(transport, bottleneck, message)
    has_succeeded, ended_s = ending(request_with(changes))
    assert has_succeeded and ended_s > SENT_S + 4 * READ_TIMEOUT_S
    assert ending(request_with(changes | {f"{CALL}.read_timeout": "none"})) == (True, ended_s)


@pytest.mark.parametrize("stall", STALLS)
@pytest.mark.parametrize("message", ["response", "request"])
@pytest.mark.parametrize("bottleneck", [name for name in BOTTLENECKS if name != "first come"])
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_stalled_transfer_times_out_after_its_last_byte(
    transport: str, bottleneck: str, message: str, stall: str
) -> None:
    fault = {"failures.x": f"{{at: {FAULT_S}s, {STALLS[stall]}}}"}
    request = request_with(transfer(transport, bottleneck, message) | fault)
    assert attempts(request).get("timeout") == 1
    assert ending(request)[1] == pytest.approx(FAULT_S + READ_TIMEOUT_S, abs=0.15)  # a window lasts 0.1 s


@pytest.mark.parametrize("message", ["response", "request"])
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_first_come_link_sends_what_it_has_accepted_before_the_silence_begins(transport: str, message: str) -> None:
    fault = {"failures.x": f"{{at: {FAULT_S}s, {STALLS['partition']}}}"}
    changes = transfer(transport, "first come", message)
    has_succeeded, ended_s = ending(request_with(changes | fault))
    assert not has_succeeded
    assert FAULT_S + READ_TIMEOUT_S - 0.15 < ended_s < ending(request_with(changes))[1] + READ_TIMEOUT_S + 0.15


@pytest.mark.quick
@pytest.mark.parametrize("transport", [*TRANSPORTS, "udp"])
def test_a_slow_server_times_out_and_is_retried(transport: str) -> None:
    changes = {"services.files.steps": "[{io: 5s}]", f"{CALL}.transport": transport}
    request = request_with(changes | {f"{CALL}.retry": "{attempts: 3, backoff: none, on: [timeout]}"})
    assert attempts(request)["timeout"] == 3
    assert ending(request) == (False, pytest.approx(SENT_S + 3 * READ_TIMEOUT_S, abs=0.01))


@pytest.mark.quick
def test_the_wait_for_a_connection_is_no_silence() -> None:
    changes = {"failures.x": "{at: 500ms, crash: back-1}", f"{CALL}.transport": "{tcp: {connect_timeout: 5s}}"}
    assert ending(request_with(changes)) == (False, pytest.approx(SENT_S + 5.0))


@pytest.mark.quick
@pytest.mark.parametrize("key", ["timeout", "total_timeout", "deadline"])
def test_the_other_limits_still_end_a_steady_transfer(key: str) -> None:
    request = request_with(transfer("ideal", "interface", "response") | {f"{CALL}.{key}": "5s"})
    assert ending(request) == (False, pytest.approx(SENT_S + 5.0))


def test_a_paused_caller_reads_what_has_arrived_meanwhile() -> None:
    pause = {"failures.x": "{at: 2s, pause: proxy-1, for: 5s}"}
    assert ending(request_with(transfer("tcp", "interface", "response") | pause))[0]


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_proxy_passes_bytes_on_as_they_arrive(transport: str) -> None:
    chain = CHAIN | {"network.transport": transport}
    assert ending(request_with(chain))[0]
    assert not ending(request_with(chain | {"services.inner.forwards_sizes": "false"}))[0]
    for stall in ("crash: back-1", "crash: middle-1", "partition: [{node: middle-1}, {node: front-1}]"):
        request = request_with(chain | {"failures.x": f"{{at: {FAULT_S}s, {stall}}}"})
        assert ending(request) == (False, pytest.approx(FAULT_S + READ_TIMEOUT_S, abs=0.15)), stall


@pytest.mark.quick
@pytest.mark.parametrize("key, nested", [("total_timeout", "ok"), ("deadline", "timeout")])
def test_only_a_deadline_reaches_nested_calls(key: str, nested: str) -> None:
    changes = {"services.files.steps": "[{call: disk}]", "services.disk": "{io: 5s}"}
    request = request_with(changes | {f"{CALL}.{key}": "3s", f"{CALL}.retry": "{attempts: 5, backoff: none}"})
    assert ending(request) == (False, pytest.approx(SENT_S + 3.0))
    assert attempts(request)["timeout"] == attempts(request, "files.main → disk.main")[nested] == 2


@pytest.mark.parametrize(
    "message, key", [("request", "services.files.max_request_size"), ("response", f"{CALL}.max_response_size")]
)
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_message_may_be_as_large_as_its_limit(transport: str, message: str, key: str) -> None:
    changes = {key: "2000B", f"{CALL}.transport": transport}
    assert ending(request_with(changes | {f"services.files.{message}": "2000B"}))[0]
    request = request_with(changes | {f"services.files.{message}": "2001B"})
    assert attempts(request)["error"] == 1
    assert request.run.scope("call", "proxy.main → files.main").causes == {f"{message}_too_large": 1}
