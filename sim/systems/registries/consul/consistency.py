"""The consistency modes of reads from Consul."""

from typing import Literal

Consistency = Literal["default", "stale", "consistent"]
