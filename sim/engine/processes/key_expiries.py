"""Find the expiries of cache keys for which code may be waiting, so that a search outlasts only those."""

from dataclasses import dataclass
from math import inf, isclose

SAME_TIME_S = 1e-5
"""A write that keeps a key's expiry computes it again from the wall clock, with a rounding error below this."""


@dataclass
class _Expiry:
    length_s: float
    expires_s: float
    found_s: float = -inf
    """When a command last found the key, without renewing or deleting it."""


class KeyExpiries:
    def __init__(self) -> None:
        self.lengths_s: set[float] = set()
        """The times to live with which keys have been written."""
        self._expiries: dict[tuple[str, str], _Expiry] = {}
        """The latest expiry by store and key. It outlives a deletion, which a failover may undo."""

    def note_write(self, store: str, key: str, now_s: float, expires_s: float) -> None:
        """`expires_s` is infinite for a deletion, and for a key that does not expire."""
        known = self._expiries.get((store, key))
        if now_s < expires_s < inf:
            self.lengths_s.add(expires_s - now_s)
            if not (known and isclose(known.expires_s, expires_s, abs_tol=SAME_TIME_S)):
                self._expiries[store, key] = _Expiry(expires_s - now_s, expires_s)
        elif known:
            known.found_s = -inf

    def note_found(self, store: str, key: str, now_s: float) -> None:
        if known := self._expiries.get((store, key)):
            known.found_s = now_s

    def awaited_lengths_s(self, since_s: float) -> set[float]:
        """Return the times to live of the keys that commands have found since a time."""
        return {expiry.length_s for expiry in self._expiries.values() if expiry.found_s >= since_s}
