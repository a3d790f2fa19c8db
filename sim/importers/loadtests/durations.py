"""Durations as load testers print them."""

import re

from sim.core.errors import DsimError

_SECONDS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "μs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
_PART = re.compile(r"(\d+(?:\.\d+)?)(ns|[uµμm]s|[smh])")


def parse_seconds(text: str) -> float:
    """Parse a duration such as `685.2µs`, `1.50m` or `1m30s`. Raises: DsimError."""
    text = re.sub(r"[^\x00-\x7f]{1,3}s", "µs", text)  # as Windows consoles garble it
    if not text or _PART.sub("", text):
        raise DsimError(f"got {text[:20] or 'nothing'} as a duration; must look like 12.5ms or 1m30s")
    return sum(float(number) * _SECONDS[unit] for number, unit in _PART.findall(text))
