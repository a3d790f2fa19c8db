"""The kind of setting that a key is, and the range within which a fix may move it.

    lease_s: float = setting("duration", "time to live of an instance's key", 10.0, above=0, tuning=LEASE)

Remedies attach to these kinds (`sim/search/causes/remedies.toml`). A key of a pydantic form has its `Tuning` as
`Annotated` metadata. The range binds only fixes: a scenario may describe a server whose limits were reconfigured.
"""

import math
from dataclasses import dataclass, replace
from typing import Literal

SettingKind = Literal[
    "lease",
    "interval",
    "failure threshold",
    "probe timeout",
    "back-off",
    "cache ttl",
    "batch size",
    "concurrency cap",
]


@dataclass(frozen=True, slots=True)
class Tuning:
    """A kind of setting, with the lowest and the highest value that a fix may give it, in seconds or as a count."""

    kind: SettingKind
    least: float = 0.0
    most: float = math.inf
    source: str = ""
    """The program or document that sets this range. Without one, the range is dsim's own choice."""
    periods: int = 1
    """For a lease: after at most so many times its value, a silent owner loses it. `dsim break` waits that long."""

    def lasting(self, periods: int) -> Tuning:
        """Return the same kind for a lease that ends only after several times its value."""
        return replace(self, periods=periods)

    def within(self, least: float, most: float = math.inf, source: str = "") -> Tuning:
        """Return the same kind with another range."""
        return replace(self, least=least, most=most, source=source)

    def nearest(self, value: float) -> float:
        """Return the value in the range that is nearest to `value`."""
        return min(max(value, self.least), self.most)


LEASE = Tuning("lease", least=5.0)
"""How long an owner may stay silent before it loses a lock, a registration, a message or its role."""
INTERVAL = Tuning("interval")
"""A periodic timer or a delay that adds to the time until a failure is noticed."""
PROBE_INTERVAL = INTERVAL.within(1.0)
FAILURE_THRESHOLD = Tuning("failure threshold", least=2)
"""The failures in a row after which an instance is removed or restarted. With one, a single lost probe would do."""
PROBE_TIMEOUT = Tuning("probe timeout", least=1.0)
"""How long a health check waits for its response."""
BACK_OFF = Tuning("back-off", least=5.0)
"""How long an open circuit breaker refuses calls."""
CACHE_TTL = Tuning("cache ttl", least=1.0)
"""How long a cache keeps an entry. Below a second, it would hardly be a cache."""
BATCH_SIZE = Tuning("batch size", least=1)
"""The most items that are handled together."""
CONCURRENCY_CAP = Tuning("concurrency cap", least=1)
"""The most requests, messages or connections at a time."""
