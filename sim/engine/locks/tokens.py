"""The fencing tokens that requests carry."""

from collections import OrderedDict
from typing import Any

from sim.engine.tables.lowered import KernelTables
from sim.kernel.state import codes

REMEMBERED = 100_000
"""Maximum number of requests whose distributed-lock tokens are remembered after the handlers that sent them have
ended."""
RequestId = tuple[int, int, int]
"""Identifies a request by its traffic class, its sequence number in that class, and the instance that sent it."""


class LockTokens:
    """The tokens of distributed locks that requests carry to the services that they call.

    A token propagates like a header: from the handler that holds the lock to its callees, and on to theirs. A request
    whose caller has given up or died keeps the token that it was sent with.
    """

    def __init__(self, tables: KernelTables) -> None:
        self._tables = tables
        self._held: dict[int, tuple[int, Any]] = {}
        """For each row of the task table: the generation (reuse count) of the last task that held a lock token there,
        and that token."""
        self._sent: OrderedDict[RequestId, Any] = OrderedDict()

    def set_token(self, task: int, generation: int, holding: Any) -> Any:
        """Set the distributed-lock token of a task, or clear it with None, and return the previous token. A task that
        has ended holds none."""
        tasks = self._tables.tasks
        if tasks is None:  # the run is over, and a generator that it left is closed
            return None
        whose, before = self._held.pop(task, (codes.NONE, None))
        before = before if whose == generation else None
        if holding is None or tasks["generation"].item(task) != generation:
            return before
        self._held[task] = generation, holding
        sent = tasks["source"].item(task), tasks["index"].item(task), tasks["instance"].item(task)
        self._sent[sent] = holding
        if len(self._sent) > REMEMBERED:
            self._sent.popitem(last=False)
        return before

    def token_of(self, task: int) -> Any:
        """Return the distributed-lock token of the task or of its nearest caller that has one, or None."""
        first = self._tables.state["task"][task]
        sent = int(first["source"]), int(first["index"]), int(first["client_instance"])
        while task != codes.NONE:
            row = self._tables.state["task"][task]
            generation, holding = self._held.get(task, (codes.NONE, None))
            if generation == int(row["generation"]):
                return holding
            if int(row["edge"]) == codes.NONE:
                task = int(row["parent"])
            elif int(row["call"]) == codes.NONE:
                break
            else:
                task = int(self._tables.state["call"][int(row["call"])]["task"])
        return self._sent.get(sent) if task != codes.NONE else None
