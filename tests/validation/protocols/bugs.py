"""Classic bugs, each planted by one edit in an example of `scenarios/protocols`."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parents[3] / "scenarios" / "protocols"
CORRECT = (
    ("raft", "logged_reads"),
    ("replication", "primary_backup"),
    ("replication", "chain"),
    ("conflicts", "crdt"),
    ("broadcast", "gossip"),
)
"""The scenarios and variants that keep their promise under any faults that end."""


class Bug(NamedTuple):
    example: str
    variant: str
    right: str
    wrong: str

    def plant(self, folder: Path) -> tuple[Path, Path]:
        """Write the example with this bug, and return its scenario file and its plugin."""
        scenario, plugin = folder / f"{self.example}.yaml", folder / f"buggy_{self.example}.py"
        source = (FOLDER / f"{self.example}.py").read_text()
        assert source.count(self.right) == 1
        plugin.write_text(source.replace(self.right, self.wrong))
        scenario.write_text((FOLDER / scenario.name).read_text())
        return scenario, plugin


RAFT, PRIMARY_BACKUP, CHAIN, CRDT, _ = CORRECT
BUGS = {
    "unsynced vote": Bug(*RAFT, "await self.disk.sync()  # a member", "# a member"),
    "read at a deposed leader": Bug(
        *RAFT, '"read" and self.local_reads', '"read" and self.log[self.committed].term == self.term'
    ),
    "vote for an outdated log": Bug(*RAFT, " and log_position >= self._log_position()", ""),
    "acknowledgement before sync": Bug(*RAFT, "await self.disk.sync()  # the leader", "# the leader"),
    "commit without a majority": Bug(*RAFT, "[(len(self.members) - 1) // 2]", "[-1]"),
    "duplicate applied again": Bug(*PRIMARY_BACKUP, '("version", write_id)', '("version", len(self.disk))'),
    "late write overwrites a newer one": Bug(*CHAIN, "version > self.visible.get(key, (0, None))[0]", "True"),
    "counter restarts from zero": Bug(*CRDT, 'self.disk.get("state", self.initial)', "self.initial"),
}
