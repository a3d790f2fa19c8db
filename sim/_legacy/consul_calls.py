"""The record in which Consul's clients kept a request before they had connections."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from sim.engine.daemons import RpcResult


class PendingRpc(NamedTuple):
    to: str
    incarnation: int
    then: Callable[[RpcResult], None]
