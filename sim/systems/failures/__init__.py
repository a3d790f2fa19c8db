"""Failures. Each kind of fault is one file, listed here, that defines its scenario keys and its effect.

- Keys: `sim/systems/failures/form.py` has those that all faults share, and `sim/scenario/resolution/faults.py` resolves
  their times and targets. `sim/systems/failures/stress.py` is a short fault to copy.
- Kernel: a fault acts through `sim/engine/lifecycle/fault_injection.py` and `sim/engine/control/network_faults.py`,
  which change the kernel's tables.
- Tests: `tests/systems/failures/`.
"""

from sim.systems.failures.form import FAULT_FORMS, FaultForm, Faults, fault
from sim.systems.failures.targets import MachinesForm, NodesForm

__all__ = ["FAULT_FORMS", "FaultForm", "Faults", "MachinesForm", "NodesForm", "fault"]

# Each kind's file has its name. Error messages and `dsim list` show the kinds in this order.
_KINDS = (
    "clock_drift", "slow", "errors", "intercept", "replica_lag", "clock_jump", "crash", "dns_outage", "drain",
    "latency", "link_down", "link_slow", "loss", "memory_pressure", "outage", "partition", "pause", "restart",
    "rolling_restart", "slow_disk", "stress",
)  # fmt: skip
FAULT_FORMS.declare(dict.fromkeys(("duplicate", "reorder"), f"{__name__}.messages"))
FAULT_FORMS.declare({kind: f"{__name__}.{kind}" for kind in _KINDS})
