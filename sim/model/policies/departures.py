"""What a server does with a request whose caller has left: it has timed out, was cancelled, or has died."""

from typing import Literal, get_args

CallerReaction = Literal["continue", "skip_queued", "stop"]
"""`continue`: the server finishes the request. `skip_queued`: it drops the request only if no worker has started on it.
`stop`: it also interrupts a running handler, and closes the connections of that handler's own calls."""
CALLER_REACTIONS: tuple[CallerReaction, ...] = get_args(CallerReaction)
WATCHING: tuple[CallerReaction, ...] = ("skip_queued", "stop")
"""The reactions of servers that notice when a caller closes its connection."""
