"""Registries, for service discovery. To add one, write one file or folder of its name, and list it here.

- Keys: each registry declares its settings, `sim/systems/registries/form.py` reads them, and
  `sim/scenario/resolution/discovery.py` decides which registry lists a service.
- Kernel: a registry's daemons run in Python (`sim/engine/daemons.py`). `sim/engine/control/views.py` hands each
  client's list of instances to `sim/kernel/rpc/channels.py`.
- Tests: `tests/systems/registries/`, and `tests/validation/real/` against the real programs.
"""

from sim.core.parameters import setting
from sim.systems.base import REGISTRIES, STORES, RegistryScope
from sim.systems.registries.form import Registry, RegistryField, StoreField

_KINDS = "consul", "dns", "etcd", "eureka", "go_micro", "kubernetes", "redis", "static"
REGISTRIES.declare({kind: f"{__name__}.{kind}" for kind in _KINDS})
STORES.declare({kind: f"{__name__}.{kind}" for kind in ("consul", "etcd")})

__all__ = ["REGISTRIES", "STORES", "Registry", "RegistryField", "RegistryScope", "StoreField", "setting"]
