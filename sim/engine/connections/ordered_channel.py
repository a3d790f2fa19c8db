"""One direction of a TCP connection of the control plane: messages arrive in order, and a lost one blocks the rest."""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from sim.engine.control.control_messages import ControlNetwork
from sim.engine.control.hosts import Host


class ChannelSender(Protocol):
    """The socket that sends on a channel."""

    def may_retransmit(self, since_s: float) -> bool:
        """Return whether the socket still retransmits a message that it first sent at `since_s`."""

    def on_stall(self, since_s: float) -> None:
        """Called before the first retransmission of the oldest message, which was first sent at `since_s`."""


@dataclass(eq=False, slots=True)
class Segment:
    """One message on a channel."""

    channel: OrderedChannel
    size_bytes: float
    deliver: Callable[[], object]
    is_queued: bool = False
    has_arrived: bool = False

    def arrive(self) -> None:
        self.has_arrived = True
        if self.is_queued:
            self.channel.deliver_in_order()
        else:
            self.deliver()

    def is_wanted(self, since_s: float) -> bool:
        return self.channel.on_retransmission_timeout(self, since_s)


class OrderedChannel:
    """Delivers messages to the receiver's machine in the order in which they were sent.

    As after TCP's retransmission timeout, only the oldest message is retransmitted. The channel is then *stalled*: all
    other messages wait at the sender, and follow as soon as the oldest has arrived.
    """

    def __init__(self, network: ControlNetwork, sender: Host, receiver: Host, socket: ChannelSender) -> None:
        self.is_stalled = False
        self._network, self._sender, self._receiver, self._socket = network, sender, receiver, socket
        self._queue: deque[Segment] = deque()
        """The messages that have not been delivered."""
        self._held: list[Segment] = []
        """The messages of the queue that wait at the sender."""

    def send(self, size_bytes: float, deliver: Callable[[], object], is_periodic: bool = False) -> None:
        """Send a message, and call `deliver` when it and all earlier ones have arrived.

        A periodic message, such as a ping, takes part in the order only once it is overdue or the channel is stalled.
        Until then it affects no other message, so it can be skipped while the system is quiescent.
        """
        segment = Segment(self, size_bytes, deliver)
        if self.is_stalled or not is_periodic:
            self._enqueue(segment)
        if self.is_stalled:
            self._held.append(segment)
        else:
            self._transmit(segment)

    def deliver_in_order(self) -> None:
        queue = self._queue
        if not queue[0].has_arrived:
            return
        self.is_stalled = False
        if self._held:
            held, self._held = self._held, []
            for segment in held if self._socket.may_retransmit(self._network.env.now) else ():
                self._transmit(segment)
        while queue and queue[0].has_arrived:
            queue.popleft().deliver()

    def on_retransmission_timeout(self, segment: Segment, since_s: float) -> bool:
        """Return whether a lost message is retransmitted now."""
        if not self._socket.may_retransmit(since_s):
            return False
        if not segment.is_queued:
            self._enqueue(segment)
        if segment is not self._queue[0]:
            self._held.append(segment)
            return False
        if not self.is_stalled:
            self._socket.on_stall(since_s)
            self.is_stalled = True
        return True

    def _enqueue(self, segment: Segment) -> None:
        segment.is_queued = True
        self._queue.append(segment)

    def _transmit(self, segment: Segment) -> None:
        self._network.send_message(self._sender, self._receiver, segment.size_bytes, segment.arrive, segment.is_wanted)
