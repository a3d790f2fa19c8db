"""Tell the kernel when a server has last restarted."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sim.engine.daemons import Daemon

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class RestartRecorder(Daemon):
    """Writes the time of each restart of its host, in nanoseconds, to `offset` in the kernel's arena."""

    def __init__(self, cluster: Cluster, host: str, offset: int) -> None:
        super().__init__(cluster, host, "refill")
        self._offset = offset

    def started(self) -> None:
        if not self.is_old:
            self.cluster.env.tables.state["arena"][self._offset] = max(int(self.cluster.env.now * 1e9), 1)
