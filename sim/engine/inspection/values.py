"""Log the values that each server of a store has, for the keys that commands have used last."""

from collections import defaultdict
from collections.abc import Hashable

from sim.engine.inspection.processes import _text
from sim.engine.inspection.writer import EventWriter
from sim.engine.processes.commands import Channel, KeyRange, StoreCommands

SHOWN_KEYS = 6


class ValueInspector:
    def __init__(self, writer: EventWriter, commands: StoreCommands) -> None:
        self._writer, self._stores, self._names = writer, commands.stores, defaultdict[str, list[Hashable]](list)
        commands.on_served = self._note_use

    def _note_use(self, store: str, name: Hashable) -> None:
        if name is not None and not isinstance(name, KeyRange | Channel):
            self._names[store] = [*(other for other in self._names[store] if other != name), name][-SHOWN_KEYS:]

    def read(self) -> None:
        cluster = self._writer.cluster
        for store, names in self._names.items():
            data = self._stores[store]
            for host in data.hosts:
                values = ((name, data.value_at(host, name)) for name in names if cluster.is_up(host))
                state = {_label(name): _text(value) for name, value in values if value is not None}
                self._writer.set_state(host, f"{store}.values", state)


def _label(name: Hashable) -> str:
    return _text(f"{name[0]}[{name[1]!r}]" if isinstance(name, tuple) else f"key {name}")
