"""The values of memcached. The kernel's table says which keys exist, so eviction, expiry and crashes apply."""

from math import inf
from typing import NamedTuple

from sim.core.errors import DsimError
from sim.engine.cluster import Cluster
from sim.engine.processes.commands import Delivery, StoreCommands
from sim.engine.processes.keys import key_number
from sim.engine.processes.store_memory import held_bytes
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.model.forms.initial_data import initial_values
from sim.systems.data.client import Refused, check_initial, entry_key
from sim.systems.data.initial import initial_bytes
from sim.systems.stores.memcached import Memcached
from sim.systems.stores.memcached import entries as table
from sim.systems.stores.memcached.data.protocol import command_problem, expiry_s, item_bytes
from sim.systems.stores.memcached.slabs import ITEM_BYTES

FEWEST_SWEPT = 1024


class Item(NamedTuple):
    value: str
    expires_s: float = inf


def _table_bytes(name: str, value: str) -> int:
    """Return an item's size for the kernel's table, which adds the overhead of an item with a typical key."""
    return item_bytes(name, value) - int(ITEM_BYTES)


class MemcachedData:
    def __init__(self, cluster: Cluster, settings: Memcached) -> None:
        self._env = cluster.env
        self._commands: StoreCommands = cluster.components["processes"].network.commands
        self._hook = compiled_hook_addresses(table.ItemHook)["enter"]
        self._values, self._sweep_at = dict[str, Item](), FEWEST_SWEPT
        self._settings, self.hosts = settings, cluster.instances_of(settings.name)
        self._commands.memory.add_store(settings.name, self._sweep)

    def owns(self, name: str) -> bool:
        return self._commands.owns(self._settings.name, key_number(name) or 0)

    def load(self) -> None:
        host = self.hosts[0]
        given = initial_values(self._settings.data or {})
        self._values = {name: Item(value) for name, value in given.items() if self.owns(name)}
        for name, (value, _) in self._values.items():
            check_initial(self._settings.name, name, command_problem(name))
            self._commands.call_hook_at(host, self._hook, entry_key(name), _table_bytes(name, value), inf, table.PUT)
        if any(self.value_at(host, name) is None for name in self._values):
            raise DsimError(f"the initial data does not fit into {host}; raise its memory or largest_item")
        self._commands.memory.note_write(initial_bytes(self._settings))

    def serve(self, delivery: Delivery) -> None:
        delivery.reply(self._run(delivery, delivery.command.name, *delivery.command.content), skips_rest=True)
        if len(self._values) > self._sweep_at:
            self._sweep()

    def _sweep(self) -> dict[str, Item]:
        """Drop the values of the items that are gone, and return the others."""
        kept = (name for name in self._values if self.value_at(self.hosts[0], name) is not None)
        self._values = {name: self._values[name] for name in kept}
        self._sweep_at = 2 * len(self._values) + FEWEST_SWEPT
        return self._values

    def _run(
        self, delivery: Delivery, command: str, name: str, value: str = "", exptime: float = 0
    ) -> str | bool | Refused | None:
        if problem := command_problem(name, exptime):
            return Refused(problem)
        size_bytes, expires_s = _table_bytes(name, value), expiry_s(exptime, self._env.now)

        def ask(operation: int) -> int:
            return delivery.call_hook(self._hook, entry_key(name), size_bytes, expires_s, operation)

        expiries = self._commands.expiries
        is_found = command in ("get", "add") and ask(table.FIND)
        if is_found and expiries:
            expiries.note_found(self._settings.name, name, self._env.now)
        if command == "get":
            return self._values[name].value if is_found else None
        if command == "delete":
            return bool(ask(table.REMOVE))
        if command == "add" and is_found:
            return False
        if (result := ask(table.PUT)) == table.TABLE_FULL:
            raise DsimError(f"{delivery.host} has no room for more than {len(self._values):,} keys; use fewer")
        if result:
            self._values[name] = Item(value, expires_s)
            if expiries:
                expiries.note_write(self._settings.name, name, self._env.now, expires_s)
            self._commands.memory.note_write(held_bytes(value))
        return bool(result)

    def names_at(self, host: str) -> dict[str, Item]:
        return self._values

    def value_at(self, host: str, name: str) -> str | None:
        item = self._values.get(name)
        return item.value if item and self._commands.is_cached(host, entry_key(name)) else None

    def expiry_at(self, host: str, name: str) -> float:
        return self._values[name].expires_s
