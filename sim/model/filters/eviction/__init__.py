"""Cache eviction policies, one per file."""

from sim.core.plugins import import_all_modules
from sim.model.filters.eviction.eviction import EVICTIONS

__all__ = ["EVICTIONS"]

import_all_modules(__name__)
