"""What is measured of a run: each file in this folder is one measure, or one family. A store's folder may add more."""

from sim.core.plugins import import_all
from sim.engine.measures.measure import CLAIMED, MEASURES, Measure, Seen, measures_of, register

__all__ = ["CLAIMED", "MEASURES", "Measure", "Seen", "measures_of", "register"]

import_all(__name__)
