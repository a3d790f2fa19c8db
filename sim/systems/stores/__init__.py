"""Built-in databases, caches and brokers for the section `stores`. Each is a folder with a subclass of `Store`.

The folder has the store's settings, timing and limits. If the store keeps values, its package `data` has them, with
the client that processes use. etcd and Consul are in `sim.systems.registries`.
"""

from sim.core.plugins import import_all_modules
from sim.systems.registries import STORES
from sim.systems.stores.store import BrokerStore, CacheStore, Store, consuming_keys, consuming_kinds, names_of, usual

import_all_modules(__name__)

__all__ = ["STORES", "BrokerStore", "CacheStore", "Store", "consuming_keys", "consuming_kinds", "names_of", "usual"]
