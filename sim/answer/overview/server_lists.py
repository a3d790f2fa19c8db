"""Which instances were running, and which of them each caller listed, at any time of one run."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.answer.why.event_log import AFTERMATH_S, CausalLog
from sim.engine.observed.journal import TRUTH, VIEW
from sim.engine.observed.run import CALLS

RUNNING = ("up", "resumed", "stopping")
"""The true states in which an instance serves requests and makes calls."""


class ServerLists:
    """Reads the true states and the changes of views in a run's log. A host is an instance or a client group."""

    def __init__(self, log: CausalLog) -> None:
        self._log = log
        self._states = defaultdict[str, list[tuple[float, str]]](list)
        self._views = defaultdict[tuple[str, str], list[tuple[float, Sequence[str]]]](list)
        for line in sorted(log.run.journal, key=lambda line: line.time_s):
            if line.component == TRUTH:
                self._states[line.subject].append((line.time_s, line.event))
            elif line.event == VIEW:
                service, members = line.view
                self._views[line.subject, service].append((line.time_s, members))
        self._client_groups = {one.name: [group.name for group in one.client_groups] for one in log.model.sources}

    def is_traffic(self, client: str) -> bool:
        return client in self._client_groups

    def state(self, host: str, time_s: float) -> str:
        return _latest(self._states.get(host, ()), time_s, "up")

    def running_hosts(self, client: str, time_s: float) -> list[str]:
        hosts = self._client_groups.get(client) or sorted(self._log.members.get(client, ()))
        return [host for host in hosts if self.state(host, time_s) in RUNNING]

    def lists(self, host: str, instance: str, time_s: float) -> bool:
        """Return whether a host lists an instance. Until its view changes, it lists all that ran at the start."""
        service = self._log.owner[instance]
        initial = self._log.outline.instances.get(service, ())
        return instance in _latest(self._views.get((host, service), ()), time_s, initial)

    def has_just_started(self, host: str, time_s: float) -> bool:
        """Return whether a host is still getting its first lists, which differ from those at the start of the run."""
        return any(state == "up" and at_s <= time_s <= at_s + AFTERMATH_S for at_s, state in self._states.get(host, ()))

    def has_view(self, host: str, service: str) -> bool:
        return (host, service) in self._views

    def clients_of(self, service: str) -> Iterator[str]:
        """Yield the services and traffic classes that have called a service."""
        calls = (one.call for one in self._log.run.scopes if one.kind in CALLS and one.total.offered)
        callers = (call.caller for call in calls if call.to.service == service and not call.caller.probe)
        yield from dict.fromkeys(caller.client for caller in callers if caller.client != service)


def _latest[State](history: Sequence[tuple[float, State]], time_s: float, initial: State) -> State:
    count = bisect_right(history, time_s, key=lambda entry: entry[0])
    return history[count - 1][1] if count else initial
