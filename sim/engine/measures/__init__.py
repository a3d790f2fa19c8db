"""The measures by which runs are judged, one measure or family per file."""

from sim.core.plugins import import_all_modules
from sim.engine.measures.measure import CLAIMED, MEASURES, Measure, MeasureInput, measures_of, register

__all__ = ["CLAIMED", "MEASURES", "Measure", "MeasureInput", "measures_of", "register"]

import_all_modules(__name__)
