"""The common path of a request, for the compiler: optional features are off. This affects only speed."""

from sim.kernel.state.codes import BY_NETWORK, NONE


def _values(zero: str = "", none: str = "") -> dict[str, int]:
    return dict.fromkeys(zero.split(), 0) | dict.fromkeys(none.split(), NONE)


USUAL_IN_STATE = _values(
    "draining drifts deadlines ties carries_versions reshards effects_unit clients_unit tracer is_observed paused "
    "transport_unit links_unit recalled reports queues has_payloads answer_counters read_timeouts"
)
USUAL_IN_TABLES = {
    "call": _values("copies retrying waits_at path", "ticket pinned"),
    "channel": _values("failed_pools connects_ahead is_connecting"),
    "edge": _values("by_connection in_transaction", "cache client_queue mirror") | {"route": BY_NETWORK},
    "instance": _values("scheduled cold_requests slowest ranked down closed weighed", "limit"),
    "node": _values("down"),
    "service": _values("is_cache function_slots"),
    "source": _values("is_driven has_shards"),
    "task": _values("path"),
}
INLINED_CALLS = {
    "handle_events": "finish_burst",
    "issue_request": "request_key",
    "start_call": "start_attempt",
    "run_cpu_step": "start_burst",
    "sample_step_distribution": "sample",
    "finish_handler": "remove_from_instance",
    "dequeue_next_request": "dequeue_task",
    "end_task": "send_response",
    "receive_response": "end_attempt",
    "end_attempt": "finish_call",
}
"""Callers, each with a function that is too large to inline in all its other callers."""
