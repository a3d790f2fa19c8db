"""Service discovery. To add a registry, write one file and add it to the first import here."""

from sim.core.parameters import setting
from sim.systems.base import REGISTRIES, STORES, RegistryScope
from sim.systems.registries import consul, dns, etcd, eureka, go_micro, kubernetes, redis, static  # noqa: F401
from sim.systems.registries.form import Registry, RegistryField, StoreField

__all__ = ["REGISTRIES", "STORES", "Registry", "RegistryField", "RegistryScope", "StoreField", "setting"]
