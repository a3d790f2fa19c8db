"""Skip what Raft members repeat in an outage: messages to silent peers, and pre-votes that cannot reach a quorum.

`sim.engine.control.quiescence` has the principle, and `RaftGroup` skips the heartbeats.
"""

from bisect import bisect_left
from collections.abc import Callable, Collection, Sequence
from functools import partial
from math import inf
from typing import TYPE_CHECKING

from sim.engine.control.control_messages import Outcome, resend_delay_s
from sim.engine.daemons import RESET_BYTES, MessageStream, break_time_s
from sim.systems.protocols.raft import Message

if TYPE_CHECKING:
    from sim.systems.registries.raft_group import RaftGroup
    from sim.systems.registries.raft_member import RaftMember

MESSAGE_BYTES = 100.0
"""Size of a heartbeat, and of any other election message."""


def peer_outcomes(member: RaftMember) -> dict[str, Outcome | None]:
    """Return, for each other member, how a request to it would end (`ControlNetwork.steady_outcome`)."""
    find, messages = member.cluster.hosts.find_host, member.cluster.messages
    peers = (peer for peer in member.group.hosts if peer != member.host)
    return {peer: messages.steady_outcome(find(member.host), find(peer)) for peer in peers}


def absent_peers(member: RaftMember) -> list[str]:
    """Return the members that are dead, or to which the network delivers no message from this one."""
    return [peer for peer, outcome in peer_outcomes(member).items() if outcome in ("refused", "timeout")]


def is_stream_settled(member: RaftMember, peer: str) -> bool:
    """Return whether the future of the stream to an absent peer is known. A dead peer's machine has reset it, or it
    breaks at a fixed time because all its messages are lost."""
    cluster, stream = member.cluster, member.stream_to(member.group.address(peer))
    route = cluster.messages.route(*map(cluster.hosts.find_host, (member.host, peer)))
    if not route.is_cut:
        return stream is None
    is_lost_before_resend = route.sample_latency_s(MESSAGE_BYTES, 0) < resend_delay_s(0) / 2.0
    return is_lost_before_resend and (stream is None or stream.opened_s > cluster.quiescence.woken_s)


def silent_streams(member: RaftMember) -> dict[str, MessageStream | None]:
    """Return the open stream, if any, to each peer whose machine does not answer."""
    silent = (peer for peer, outcome in peer_outcomes(member).items() if outcome == "timeout")
    return {peer: member.stream_to(member.group.address(peer)) for peer in silent}


def replay_lost_messages(
    member: RaftMember, stream: MessageStream | None, ticks: Sequence[int], message_at: Callable[[int], Message]
) -> None:
    """Replay the skipped messages to a silent peer that are still retransmitted, and so arrive if it returns.

    `stream` was open when the skipping began. `ticks` are those of the skipped messages, followed by that of the first
    which the ordinary code replays. The first message after a stream has broken opens the next.
    """
    first, broken_s = 0, -inf if stream is None else break_time_s(member, stream.opened_s)
    while (opening := bisect_left(ticks, broken_s, first, key=member.time_s)) < len(ticks):
        first, stream = opening, None
        broken_s = break_time_s(member, member.time_s(ticks[opening]))
    if stream is not None:
        stream.reopen_until(broken_s)
    for tick in ticks[first:-1]:
        member.replay_message(tick, message_at(tick))


class FutileElections:
    """Skips the pre-votes of members that reach only each other, and are too few for a quorum.

    Each round draws the next timeout and changes nothing else. On waking, the skipped timeouts are drawn.
    """

    def __init__(self, group: RaftGroup) -> None:
        self._group = group
        self.hosts: Collection[str] = ()
        """The members whose elections are being skipped."""

    def try_skip(self, member: RaftMember) -> bool:
        """Start skipping with the election that is due at a member, if possible. Return whether skipping started."""
        group, quiescence = self._group, self._group.cluster.quiescence
        is_settled = member.now - quiescence.woken_s > 2.0 * group.timers.election_s
        if self.hosts or not (member.raft.role == "precandidate" and is_settled and quiescence.may_skip):
            return False
        absent = absent_peers(member)
        present = [one for host, one in group.members.items() if host not in absent]
        if member.raft.config.has_quorum({one.host for one in present}):
            return False
        if not all(self._repeats_itself(one, member.raft.term, absent) for one in present):
            return False
        self.hosts = [one.host for one in present]
        for one in present:
            one.cancel_timer()
        quiescence.skipped[self] = partial(self._replay, {one: silent_streams(one) for one in present})
        return True

    def _repeats_itself(self, member: RaftMember, term: int, absent: list[str]) -> bool:
        """Return whether all further pre-votes of a member end in the same way, well before the next one."""
        if not member.is_running or (member.raft.role, member.raft.term) != ("precandidate", term):
            return False
        if member.raft.outbox.is_waiting or absent_peers(member) != absent:
            return False
        find, messages = member.cluster.hosts.find_host, member.cluster.messages
        limit_s = self._group.timers.election_s / 2.0
        for peer, outcome in peer_outcomes(member).items():
            ends, reply_bytes = (find(member.host), find(peer)), MESSAGE_BYTES if outcome == "ok" else RESET_BYTES
            if outcome != "timeout" and not messages.fixed_round_trip_s(*ends, MESSAGE_BYTES, reply_bytes, limit_s):
                return False
        is_stalled = messages.awaits_retransmission([find(member.host)])
        return not is_stalled and all(is_stream_settled(member, peer) for peer in absent)

    def _replay(self, streams: dict[RaftMember, dict[str, MessageStream | None]]) -> None:
        self.hosts = ()
        for member, silent in streams.items():
            raft = member.raft
            longest_timeout = raft.config.election_ticks + raft.config.election_spread_ticks
            ticks = [*raft.skip_elections(member.tick - 2 * longest_timeout), raft.due_tick]
            for peer, stream in silent.items():
                replay_lost_messages(member, stream, ticks, partial(_pre_vote_request, member, peer))
            member.resume_timers(None, ())


def _pre_vote_request(member: RaftMember, voter: str, tick: int) -> Message:
    return member.raft.vote_request(voter, pre=True)
