"""The requests that Consul refuses with its default settings, as measured on Consul 1.7.3.

Each function returns the reason for a refusal, or None.
"""

from sim.engine.processes.messages import stored_bytes

MAX_VALUE_BYTES = 2**19
"""`kv_max_value_size`."""
MAX_KEY_BYTES = 2**20
"""About the longest URL that the HTTP server reads."""
MIN_TTL_S, MAX_TTL_S = 10.0, 86400.0


def key_problem(key: str, is_prefix: bool = False) -> str | None:
    if not (key or is_prefix):
        return "missing key name"
    if stored_bytes(key) > MAX_KEY_BYTES:
        return f"the key has more than {MAX_KEY_BYTES:,} bytes"
    return None if key.isprintable() else f"the key {key!r:.40} has a character that is not printable"


def entry_problem(key: str, value: str) -> str | None:
    if (size := stored_bytes(value)) > MAX_VALUE_BYTES:
        return f"the value has {size:,} bytes; must have at most {MAX_VALUE_BYTES:,}"
    return key_problem(key)


def index_problem(index: int | None) -> str | None:
    is_valid = index is None or (str(index).isdecimal() and index < 2**64)
    return None if is_valid else f"got the index {index!r:.40}; must be an integer of at least 0"


def session_problem(ttl_s: float | None, behavior: str) -> str | None:
    if ttl_s and not MIN_TTL_S <= ttl_s <= MAX_TTL_S:
        return f"got the session TTL {ttl_s}; must be from {MIN_TTL_S:g} to {MAX_TTL_S:g} seconds"
    return None if behavior in ("release", "delete") else f"got the behavior {behavior!r}; must be release or delete"
