"""Limits at servers: which requests an instance takes, and in which order. Each file in this folder is one."""

from sim.core.plugins import import_all
from sim.model.limits.limit import DROP_OLDEST, LIMITS, REFUSE, TAKE, TAKE_NEWEST, Limit, bounded, register

__all__ = ["DROP_OLDEST", "LIMITS", "REFUSE", "TAKE", "TAKE_NEWEST", "Limit", "bounded", "register"]

import_all(__name__)
