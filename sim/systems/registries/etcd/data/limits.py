"""The requests that etcd refuses with its default settings, as measured on etcd 3.4.23."""

from collections.abc import Sequence

from sim.engine.processes.messages import stored_bytes
from sim.systems.registries.etcd.data.transactions import Step, Transaction, has_duplicate

MAX_REQUEST_BYTES = 3 * 2**19
"""`--max-request-bytes`, which applies to writes."""
REQUEST_OVERHEAD_BYTES, STEP_OVERHEAD_BYTES = 14, 10
"""Together they are the measured overhead of one large put. In a transaction it differs by a few bytes per step."""
MAX_OPERATIONS = 128
"""`--max-txn-ops`, which applies to the comparisons and to each branch."""
MAX_TTL_S = 9_000_000_000
NO_KEY = "key is not provided"


def request_problem(request: Transaction) -> str | None:
    """Return etcd's error for a request that it does not run, or None."""
    steps = *request.success, *request.failure
    if max(len(request.compare), len(request.success), len(request.failure)) > MAX_OPERATIONS:
        return "too many operations in txn request"
    if not all(key for key, *_ in request.compare) or not all(step.key or step.is_prefix for step in steps):
        return NO_KEY
    if len(steps) > 1 and (has_duplicate(request.success) or has_duplicate(request.failure)):
        return "duplicate key given in txn request"
    is_write = any(step.name != "get" for step in steps)
    return "request is too large" if is_write and _size_bytes(request, steps) > MAX_REQUEST_BYTES else None


def _size_bytes(request: Transaction, steps: Sequence[Step]) -> int:
    pairs = [(step.key, step.value) for step in steps] + [(key, str(value)) for key, _, _, value in request.compare]
    sizes = (STEP_OVERHEAD_BYTES + stored_bytes(key) + stored_bytes(value) for key, value in pairs)
    return REQUEST_OVERHEAD_BYTES + sum(sizes)
