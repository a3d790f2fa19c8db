"""Cache eviction policies, one per file."""

from sim.core.plugins import import_all
from sim.model.filters.eviction.eviction import EVICTIONS, Eviction

__all__ = ["EVICTIONS", "Eviction"]

import_all(__name__)
