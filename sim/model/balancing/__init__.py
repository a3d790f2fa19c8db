"""Balancing: the load-balancing policies, one family per file. Plugins register their policies in the same way.

- Keys: `sim/model/forms/policy.py` declares `balance`, and each policy its own parameters.
  `sim/model/balancing/power_of_two.py` is a short policy to copy.
- Kernel: `sim/kernel/rpc/channels.py` calls a policy's compiled hooks for each attempt.
- Tests: `tests/model/balancing/`, whose `test_contract.py` checks every registered policy.
"""

from sim.core.compiled.draws import uniform
from sim.core.plugins import import_all_modules
from sim.model.balancing.policy import NOBODY, POLICIES, Policy, register

__all__ = ["NOBODY", "POLICIES", "Policy", "register", "uniform"]

import_all_modules(__name__)
