"""The consistency modes of reads from Consul."""

from __future__ import annotations

from typing import Literal

Consistency = Literal["default", "stale", "consistent"]
