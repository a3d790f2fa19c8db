"""Say what had become of a traced message by a given time."""

from collections import defaultdict
from math import inf
from typing import NamedTuple

from sim.engine.control.control_messages import MessageRecord
from sim.engine.observed.journal import TRUTH
from sim.engine.processes.messages import NOT_DELIVERED
from sim.engine.simulation import Simulation

INTERCEPTIONS = {"hold": "held", "drop": "dropped", "repeat": "repeated"}


class Fate(NamedTuple):
    note: str = ""
    """Empty for an ordinary delivery."""
    is_lost: bool = False
    is_intercepted: bool = False
    failed_s: float | None = None
    """When its call failed without a reply."""


class Fates:
    def __init__(self, simulation: Simulation, until_s: float) -> None:
        runtime = simulation.behaviours.runtime
        self._until_s, self._processes = until_s, set(runtime.hosts if runtime else ())
        self.outages = defaultdict[str, list[list[float]]](list)
        for line in simulation.cluster.journal:
            if line.component == TRUTH and line.event == "down":
                self.outages[line.subject].append([line.time_s, inf])
            elif line.component == TRUTH and line.event == "up":
                for outage in self.outages[line.subject]:
                    outage[1] = min(outage[1], line.time_s)

    def describe(self, record: MessageRecord) -> Fate:
        call = record.request or record
        has_failed = call.outcome not in ("", "ok", "error") and call.ended_s <= self._until_s
        failed_s = call.ended_s if has_failed else inf
        delivery, is_lost = self._delivery(record, failed_s)
        is_failed_request = has_failed and call is record
        failure = f"{call.outcome} at {failed_s:.4f} s" if is_failed_request else ""
        note = "; ".join(filter(None, (INTERCEPTIONS.get(record.interception), delivery, failure)))
        return Fate(note, is_lost, bool(record.interception), failed_s if is_failed_request else None)

    def _delivery(self, record: MessageRecord, failed_s: float) -> tuple[str, bool]:
        """Return a note, and whether the message is known to be lost."""
        if record.interception == "drop":
            return "", True
        if record.arrived_s is not None:
            if record.arrived_s > self._until_s:
                return "still under way", False
            return "arrived after its caller gave up" if record.arrived_s > failed_s else "", False
        if record.outcome in ("ok", "error"):  # built-in steps record no arrival
            return f"ends with {record.outcome}" if record.ended_s <= self._until_s else "no reply yet", False
        if not record.request and record.receiver not in self._processes:
            return "" if failed_s < inf else "no delivery recorded", record.outcome in NOT_DELIVERED
        if crash := self._crash(record, min(failed_s, self._until_s)):
            return f"not delivered: {crash}", True
        if failed_s < inf:
            return "its caller gave up" if record.request else "not delivered", True
        return "not delivered yet", False

    def _crash(self, record: MessageRecord, until_s: float) -> str:
        for place in record.receiver, record.sender:
            for start_s, end_s in self.outages[place]:
                if start_s <= until_s and record.sent_s < end_s:
                    return f"{place} {'was down' if start_s < record.sent_s else 'crashed'}"
        return ""
