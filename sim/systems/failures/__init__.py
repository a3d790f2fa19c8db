"""Failures. Each kind of fault is one file, imported here, that defines its scenario keys and its effect.

- Keys: `sim/systems/failures/form.py` has those that all faults share, and `sim/scenario/resolution/faults.py` resolves
  their times and targets. `sim/systems/failures/stress.py` is a short fault to copy.
- Kernel: a fault acts through `sim/engine/lifecycle/fault_injection.py` and `sim/engine/control/network_faults.py`,
  which change the kernel's tables.
- Tests: `tests/systems/failures/`.
"""

from sim.systems.failures import (
    clock_drift,  # noqa: F401 (they register faults)
    errors,  # noqa: F401 (they register faults)
    intercept,  # noqa: F401 (they register faults)
    messages,  # noqa: F401 (they register faults)
    replica_lag,  # noqa: F401 (they register faults)
)
from sim.systems.failures.clock_jump import ClockJump
from sim.systems.failures.common_cause import Together
from sim.systems.failures.crash import Crash
from sim.systems.failures.dns_outage import DnsOutage
from sim.systems.failures.drain import Drain
from sim.systems.failures.form import FAULT_FORMS, FaultForm, Faults, fault
from sim.systems.failures.latency import Latency
from sim.systems.failures.link_down import LinkDown
from sim.systems.failures.link_slow import LinkSlow
from sim.systems.failures.loss import Loss
from sim.systems.failures.memory_pressure import MemoryPressure
from sim.systems.failures.outage import Outage
from sim.systems.failures.partition import Partition
from sim.systems.failures.pause import Pause
from sim.systems.failures.restart import Restart
from sim.systems.failures.rolling_restart import RollingRestart
from sim.systems.failures.slow import Slow
from sim.systems.failures.slow_disk import SlowDisk
from sim.systems.failures.stress import Stress
from sim.systems.failures.targets import MachinesForm, NodesForm

__all__ = [
    "FAULT_FORMS",
    "ClockJump",
    "Crash",
    "DnsOutage",
    "Drain",
    "FaultForm",
    "Faults",
    "Latency",
    "LinkDown",
    "LinkSlow",
    "Loss",
    "MachinesForm",
    "MemoryPressure",
    "NodesForm",
    "Outage",
    "Partition",
    "Pause",
    "Restart",
    "RollingRestart",
    "Slow",
    "SlowDisk",
    "Stress",
    "Together",
    "fault",
]
