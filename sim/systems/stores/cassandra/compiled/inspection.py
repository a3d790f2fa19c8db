"""A store's messages and versions in the detailed event log."""

from bisect import bisect_right, insort
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from sim.core.words import truncate_names
from sim.engine.inspection.labels import OUTDATED_KEYS, STALE_READ
from sim.kernel.state import observations as observed
from sim.kernel.state.codes import NONE
from sim.systems.stores.cassandra.compiled import tables

if TYPE_CHECKING:
    from sim.engine.inspection.writer import EventWriter

SHOWN_KEYS = 4
"""A replica shows the keys that it has used last."""
VERBS = {tables.FIRST_READ: "read", tables.SECOND_READ: "read again", tables.WRITING: "write", tables.HINTING: "hint"}


class StoreInspector:
    """Numbers each key's versions from v1, the oldest that a replica has when the window begins."""

    def __init__(
        self, writer: EventWriter, name: str, hosts: Sequence[str], store: Any, arrays: Mapping[str, Any]
    ) -> None:
        self._writer, self._name, self._hosts, self._store, self._arrays = writer, name, hosts, store, arrays
        self._timestamps: dict[int, list[int]] = defaultdict(lambda: [0])
        self._shown: dict[str, dict[str, str]] = defaultdict(dict)
        self._outdated: dict[str, dict[str, None]] = defaultdict(dict)
        self._stale_reads: set[tuple[int, float]] = set()
        levels = {"a read needs": self._level(tables.READ), "a write needs": self._level(tables.WRITE)}
        for host in hosts[store["first_coordinator"] :]:
            writer.set_state(host, f"{name}.consistency", levels)
        for number, row in enumerate(arrays["row"][: store["row"]["rows"]["length"]]):
            if row["partition"] != NONE:
                stored = arrays["version"][number * store["replicas"] :][: store["replicas"]]
                self._timestamps[int(row["key"])] = sorted(set(stored.tolist()))
                self._compare_replicas(number)
        self._show_outdated(list(self._outdated))
        writer.handlers[observed.STORE_SENT].append(self._sent)
        writer.handlers[observed.STORE_DELIVERED].append(self._delivered)
        writer.handlers[observed.STORE_APPLIED].append(self._applied)

    def _level(self, operation: int) -> str:
        level = self._store["operation"][operation]
        is_local = level["max_distance"] < tables.REMOTE
        return f"{level['needed']} " + ("in its region" if is_local else f"of {self._store['replicas']}")

    def _read_message(self, row: int) -> tuple[Any, Any, int]:
        message = self._arrays["message"][row]
        request = self._arrays["request"][message["request"]]
        key = int(self._arrays["row"][request["row"]]["key"])
        if message["phase"] >= tables.WRITING and request["version"] not in self._timestamps[key]:
            insort(self._timestamps[key], int(request["version"]))
        return message, request, key

    def _version(self, key: int, timestamp: int) -> str:
        return f"v{bisect_right(self._timestamps[key], timestamp)}"

    def _sent(self, row: int, store: int) -> None:
        if store != self._store["number"]:
            return
        message, request, key = self._read_message(row)
        ends = self._hosts[request["coordinator"]], self._hosts[message["server"]]
        is_write, text = message["phase"] >= tables.WRITING, f"{VERBS[message['phase']]} key {key}"
        if message["is_response"]:
            ends, text = (
                ends[::-1],
                f"{'stored' if is_write else 'has'} key {key} = {self._version(key, message['version'])}",
            )
            text = "failed" if message["version"] == NONE else text
        elif is_write:
            text = f"repair key {key}" if request["operation"] == tables.READ else text
            text += f" = {self._version(key, request['version'])}"
        self._writer.send((store, row), *ends, f"{self._name}.replicas", text)

    def _applied(self, row: int, store: int) -> None:
        if store == self._store["number"]:
            message, _, key = self._read_message(row)
            host = self._hosts[message["server"]]
            others = [item for item in self._shown[host].items() if item[0] != f"key {key}"][1 - SHOWN_KEYS :]
            self._shown[host] = dict(others) | {f"key {key}": self._version(key, message["version"])}
            self._writer.set_state(host, f"{self._name}.replicas", self._shown[host])
            self._check_versions(row)

    def _delivered(self, row: int, store: int) -> None:
        if store == self._store["number"]:
            self._writer.deliver((store, row))
            self._check_versions(row)

    def _check_versions(self, row: int) -> None:
        """After a message, log the replicas that lack an acknowledged write, and a read that has missed one."""
        message, request, key = self._read_message(row)
        self._show_outdated(self._compare_replicas(int(request["row"])))
        has_read = (request["operation"], request["phase"], request["needed"]) == (tables.READ, tables.OVER, 0)
        read = int(message["request"]), float(request["begun_s"])
        if has_read and request["version"] < request["acknowledged"] and read not in self._stale_reads:
            self._stale_reads.add(read)
            text = f"{STALE_READ}, key {key} = {self._version(key, request['version'])}"
            self._writer.note(self._hosts[request["coordinator"]], f"{self._name}.replicas", text)

    def _compare_replicas(self, number: int) -> list[str]:
        """Update which replicas of a row are outdated, and return those for which that changes."""
        row, count = self._arrays["row"][number], self._store["replicas"]
        label, behind = f"key {row['key']}", set[str]()
        if row["partition"] != NONE:  # a row is freed only when its replicas agree
            servers = self._arrays["placement"][row["partition"] * count :][:count]
            versions = self._arrays["version"][number * count :][:count]
            behind = {self._hosts[server] for server in servers[versions < row["acknowledged"]]}
        changed = [host for host in self._hosts if (host in behind) != (label in self._outdated[host])]
        for host in changed:
            if host in behind:
                self._outdated[host][label] = None
            else:
                del self._outdated[host][label]
        return changed

    def _show_outdated(self, hosts: Sequence[str]) -> None:
        for host in hosts:
            keys = tuple(truncate_names(list(self._outdated[host]), SHOWN_KEYS))
            self._writer.set_state(host, f"{self._name}.staleness", {OUTDATED_KEYS: keys or None})
