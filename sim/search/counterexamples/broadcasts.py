"""Recognize broadcasts among single messages, and choose one recipient of each.

If that recipient is late, a quorum still answers, but each time another one. Independent delays rarely achieve that for
several broadcasts in a row.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from random import Random

from sim.engine.processes.interception import Envelope


@dataclass
class _Broadcast:
    started_s: float
    chosen: str
    reached: set[str] = field(default_factory=set)


class Broadcasts:
    """A broadcast is the requests of one sender to one endpoint that reach different instances within `window_s`.

    `members` has, for each instance, all instances of its service.
    """

    def __init__(self, random: Random, members: Mapping[str, Sequence[str]], window_s: float) -> None:
        self._random, self._members, self._window_s = random, members, window_s
        self._latest: dict[tuple[str, str], _Broadcast] = {}
        self._receivers: dict[tuple[str, str], set[str]] = {}
        self.has_occurred = False

    def is_for_chosen_recipient(self, request: Envelope, now_s: float) -> bool:
        """Note a request that arrives, and return whether its receiver is the one chosen for its broadcast."""
        key = request.sender, request.endpoint
        receivers = self._receivers.setdefault(key, set())
        receivers.add(request.receiver)
        broadcast = self._latest.get(key)
        if broadcast is None or request.receiver in broadcast.reached or now_s > broadcast.started_s + self._window_s:
            # The other recipients are not known yet. Expect the earlier ones, and the rest of this service.
            peers = set(self._members.get(request.receiver, ())) - {request.sender}
            broadcast = self._latest[key] = _Broadcast(now_s, self._random.choice(sorted(receivers | peers)))
        else:
            self.has_occurred = True
        broadcast.reached.add(request.receiver)
        return request.receiver == broadcast.chosen
