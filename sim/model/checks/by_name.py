"""The table of all safety checks."""

from sim.model.checks.base import Check
from sim.model.checks.linearizability import LinearizableCheck
from sim.model.checks.locks import FencingCheck
from sim.model.checks.raft import RaftCheck
from sim.model.checks.swim import SwimCheck
from sim.model.checks.views import ViewsCheck

CHECKS: dict[str, type[Check]] = {
    check.name: check for check in (RaftCheck, LinearizableCheck, SwimCheck, FencingCheck, ViewsCheck)
}
"""Check classes by their name in a scenario's `invariants:`."""
