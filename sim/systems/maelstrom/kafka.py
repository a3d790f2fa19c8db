"""The clients of the workload `kafka` (`workload/kafka.clj`, and `jepsen/tests/kafka.clj` at 0f32519)."""

from collections import defaultdict
from collections.abc import Iterator

from sim.systems.maelstrom.clients import Client, Clients
from sim.systems.maelstrom.log_anomalies import first_anomalies, polled
from sim.systems.maelstrom.network import Steps
from sim.systems.maelstrom.transactions import KeyPool
from sim.systems.workloads.history import Operation, Violation

ASSIGN_SHARE, CATCH_UP_SHARE = 1 / 64, 1 / 3
"""The share of operations that assign a key, and of those that add all keys with messages that nobody has polled."""
FINAL_POLLS_S, FINAL_PAUSE_S, FINAL_KEYS = 10.0, 0.2, 16


class KafkaClients(Clients):
    def _prepare(self) -> None:
        self._keys = KeyPool(self._settings, self._random)
        self._assignments: dict[Client, dict[str, int]] = {}
        """The next offset that each client polls, by key."""
        self._sent, self._last_polled = defaultdict[str, set[int]](set), dict[str, int]()

    def _operate(self, client: Client) -> Steps:
        key, value = self._keys.step()
        if client not in self._assignments or self._random.random() < ASSIGN_SHARE:
            yield from self._assign(client, str(key))
        elif value is None:
            yield from self._poll(client, self._assignments[client])
        elif (send := (yield from self._call(client, "send", str(key), value))).status == "ok":
            self._sent[str(key)].add(send.result)

    def _assign(self, client: Client, key: str) -> Steps:
        """Maelstrom's client asks for the committed offsets, but starts each new key at 0."""
        keys, offsets = [key], self._assignments.setdefault(client, {})
        if self._random.random() < CATCH_UP_SHARE:
            keys += [one for one, sent in self._sent.items() if max(sent) > self._last_polled.get(one, -1)]
        assignment = {one: offsets.get(one, 0) for one in keys}
        if (yield from self._call(client, "list_committed_offsets", list(assignment))).status == "ok":
            self._assignments[client] = assignment

    def _poll(self, client: Client, offsets: dict[str, int], is_final: bool = False) -> Steps:
        """Poll, advance the offsets, and commit what was read."""
        poll = yield from self._call(client, "poll", dict(offsets), is_final=is_final)
        last = {key: max(offset for offset, _ in pairs) for key, pairs in polled(poll).items()}
        for key, offset in last.items():
            offsets[key] = max(offsets.get(key, 0), offset + 1)
            self._last_polled[key] = max(self._last_polled.get(key, -1), offset)
        if last:
            yield from self._call(client, "commit_offsets", last)

    def _read_finally(self, client: Client) -> Steps:
        """Poll every key from its start. Small batches keep a slow node within the timeout."""
        offsets, end_s = dict.fromkeys(self._sent, 0), self._env.now + FINAL_POLLS_S
        while (keys := list(self._backlog(offsets))) and self._env.now < end_s:
            for first in range(0, len(keys), FINAL_KEYS):
                batch, previous = {key: offsets[key] for key in keys[first : first + FINAL_KEYS]}, None
                while (backlog := self._backlog(batch)) and backlog != previous:
                    yield from self._poll(client, batch, is_final=True)
                    previous = backlog
                offsets |= batch
            yield self._env.timeout(FINAL_PAUSE_S)

    def _backlog(self, offsets: dict[str, int]) -> dict[str, int]:
        """Return the number of acknowledged messages from each offset on, for the keys that have any."""
        counts = {key: sum(sent >= start for sent in self._sent.get(key, ())) for key, start in offsets.items()}
        return {key: count for key, count in counts.items() if count}

    def _counted(self) -> list[Operation]:
        """Maelstrom counts a commit as a part of its poll. A failed one counts here, as it fails that poll."""
        return [one for one in self._history if one.endpoint != "commit_offsets" or one.status != "ok"]

    def _check(self) -> Iterator[Violation]:
        return first_anomalies(self._history)
