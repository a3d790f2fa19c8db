"""Built-in databases, caches and brokers for the section `stores`. Each is a folder with a subclass of `Store`.

The folder is named after the kind, and is imported when a scenario uses it. It has the store's settings, timing and
limits. If the store keeps values, its package `data` has them, with the client that processes use. etcd and Consul are
in `sim.systems.registries`.
"""

from pkgutil import iter_modules

from sim.systems.registries import STORES
from sim.systems.stores.store import BrokerStore, CacheStore, Store, consuming_keys, consuming_kinds, names_of, usual

STORES.declare({folder.name: f"{__name__}.{folder.name}" for folder in iter_modules(__path__) if folder.ispkg})

__all__ = ["STORES", "BrokerStore", "CacheStore", "Store", "consuming_keys", "consuming_kinds", "names_of", "usual"]
