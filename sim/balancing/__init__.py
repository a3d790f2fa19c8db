"""Balancing policies: each file in this folder is one. Users' policies come from plugins the same way."""

from sim.balancing.policy import NOBODY, POLICIES, Policy, register
from sim.compiled.draws import uniform
from sim.plugins import import_all

__all__ = ["NOBODY", "POLICIES", "Policy", "register", "uniform"]

import_all(__name__)
