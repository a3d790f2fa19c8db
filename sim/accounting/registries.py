"""Change the settings of a registry, wherever the scenario gives them."""

from collections.abc import Mapping
from functools import reduce
from operator import getitem
from typing import Any

from sim.accounting.account import Account
from sim.accounting.settings import change_parameters
from sim.scenario.resolution.discovery import DeclaredRegistry
from sim.scenario.variants.shards import group_of


def change_registry(account: Account, registry: DeclaredRegistry, parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return the changes that set parameters in each declaration of a registry, so that its services still share it."""
    changes: dict[str, Any] = {}
    for path in registry.written:
        is_shard = len(path) > 1 and group_of(account.tree, path[1]) != path[1]
        if is_shard and "registry" not in account.tree["services"].get(path[1], ()):
            path = ("services", group_of(account.tree, path[1]), "registry")
        changes |= change_parameters(".".join(path), reduce(getitem, path, account.tree), parameters)
    return changes
