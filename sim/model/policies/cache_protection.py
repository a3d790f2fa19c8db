"""The settings that protect a shared cache against stampedes."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

NGINX = "nginx"
NGINX_POLL_S = 0.5
"""Interval at which a waiting request checks nginx's cache lock (`ngx_http_file_cache_lock_wait`)."""
NGINX_INACTIVE_S = 600.0
"""How long an expired entry stays in nginx's cache: the default of `inactive` in `proxy_cache_path`."""


@dataclass(frozen=True, slots=True)
class CacheProtection:
    """The keys of `cache: {shared: …}` that protect against stampedes. A limit or window of 0 s is switched off."""

    single_flight: bool | str = False
    """False, True, or `nginx` for the rules of nginx's `proxy_cache_lock`."""
    lock_timeout_s: float = 5.0
    lock_age_s: float = 5.0
    stale_while_revalidate_s: float = 0.0
    stale_if_error_s: float = 0.0
    jitter: float = 0.0
    """The largest relative deviation of an entry's TTL, in both directions."""

    @classmethod
    def from_parameters(cls, params: Mapping[str, Any]) -> CacheProtection | None:
        """Return the protection that the keys of a shared cache describe, or None if they switch nothing on."""
        keys = "single_flight", "lock_timeout", "lock_age", "stale_while_revalidate", "stale_if_error", "jitter"
        protection = cls(*(params[key] for key in keys))
        return None if protection == cls() else protection

    @property
    def locks_expired_entries(self) -> bool:
        """Whether requests for an expired entry wait for the lock. In nginx, only those for a missing entry do."""
        return self.single_flight is True

    @property
    def poll_s(self) -> float:
        """The interval at which waiting requests check the lock; 0 if they are woken when it is released."""
        return NGINX_POLL_S if self.single_flight == NGINX else 0.0

    @property
    def retention_s(self) -> float:
        """How long the store keeps an entry after its TTL."""
        inactive_s = NGINX_INACTIVE_S if self.single_flight == NGINX else 0.0
        return max(self.stale_while_revalidate_s, self.stale_if_error_s, inactive_s)
