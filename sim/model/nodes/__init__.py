"""Nodes: the machines, and the instances of services that run on them.

- Keys: `sim/scenario/sections/machines.py` declares `nodes`, and `sim/scenario/infrastructure/placement.py` places the
  instances. `sim/model/machines.py` has the settings of disks, memory and clocks.
- Kernel: `sim/kernel/resources/processors.py` shares the cores, and the files beside it model CPU limits, memory and
  disks. `sim/engine/lifecycle/` starts and stops instances.
- Tests: `tests/model/nodes/`.
"""
