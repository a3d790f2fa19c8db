"""How memcached reads keys, sizes and expiry times, as measured on memcached 1.6.18."""

import re
from math import floor, inf

from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.messages import stored_bytes

MAX_KEY_BYTES = 250
FORBIDDEN_IN_KEYS = re.compile(r"[\x00-\x20\x7f]")
"""Spaces and control characters. The server lets some of the latter pass, but clients such as aiomcache 0.8 do not."""
ITEM_OVERHEAD_BYTES = 59
MAX_RELATIVE_S = 30 * 86400
"""A larger expiry time is a Unix time."""


def command_problem(key: str, exptime: float = 0) -> str | None:
    """Return why a command is malformed, or None."""
    if not 0 < stored_bytes(key) <= MAX_KEY_BYTES or FORBIDDEN_IN_KEYS.search(key):
        return f"got the key {key!r:.40}; must have 1 to {MAX_KEY_BYTES} bytes, and no space or control character"
    if exptime % 1 or not -(2**63) <= exptime < 2**63:
        return f"got the exptime {exptime}; must be a whole number of seconds"
    return None


def item_bytes(key: str, value: str) -> int:
    return ITEM_OVERHEAD_BYTES + stored_bytes(key) + stored_bytes(value)


def expiry_s(exptime: float, now_s: float) -> float:
    """Return the simulated time at which an item expires. The server's clock ticks once a second, so that is up to a
    second early."""
    seconds = (int(exptime) + 2**31) % 2**32 - 2**31  # the server keeps a signed 32-bit number
    if seconds > MAX_RELATIVE_S:
        return float(seconds - ProcessLoop.epoch_s)
    return float(floor(now_s) + seconds) if seconds else inf
