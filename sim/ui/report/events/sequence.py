"""A message sequence chart: which member sent what to whom, which messages were lost, and who was the leader.

It is a space-time diagram whose lanes are coloured by role. Roles are inferred from each member's messages; deaths come
from the control plane's journal.
"""

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch, Rectangle

from sim.core.errors import DsimError
from sim.engine.control.control_messages import MessageRecord
from sim.engine.control.log_entries import Event
from sim.engine.daemons import RpcResult
from sim.engine.observed.journal import TRUTH
from sim.experiment.replays.events import EventLog
from sim.systems.protocols.raft.messages import LeaderMessage, VoteRequest
from sim.ui.report import style
from sim.ui.report.events.space_time import LANE_COLOR, LINE_IN, Diagram, message_label, natural_sort_key

if TYPE_CHECKING:
    import pandas as pd

ROLES = {
    "follower": LANE_COLOR, "precandidate": "#F3D79B", "candidate": style.ORANGE, "leader": style.GREEN,
    "down": style.VERMILLION,
}  # fmt: skip
MESSAGES_SHOWN = 120
AROUND_IN, TALLEST_IN = 2.0, 20.0


@style.styled
def sequence(
    trace: Sequence[MessageRecord],
    *,
    control: pd.DataFrame | None = None,
    from_s: float = 0.0,
    until_s: float = float("inf"),
    leave_out: Collection[str] = (),
    title: str = "Who told whom what",
) -> style.Picture:
    """Draw a message trace (`cluster.messages.trace`), in order of time.

    Args:
        control: `Run.control`, for deaths.
        from_s, until_s: only what was sent in [from_s, until_s).
        leave_out: kinds of messages, by the names of their classes.
    Raises: DsimError where nothing is left to draw.
    """
    sent = [
        record
        for record in trace
        if from_s <= record.sent_s < until_s and message_class(record.message).__name__ not in leave_out
    ]
    if not sent:
        raise DsimError(
            "trace: has no message in this time range; draw other times, or run Simulation(model, trace_messages=True)"
        )
    shown = [_message_event(record) for record in sent[:MESSAGES_SHOWN]]
    lanes = sorted({end for event in shown for end in (event.place, event.to) if end}, key=natural_sort_key)
    chart = _Chart(EventLog(shown, title), range(len(shown)), lanes)
    roles = {lane: _role_changes(lane, trace, control, chart.until_s) for lane in lanes}
    height_in = min(AROUND_IN + LINE_IN * chart.height, TALLEST_IN)
    figure = style.new_figure(figsize=(style.WIDTH_IN, height_in), layout="constrained")
    chart.draw(axes := figure.subplots())
    for x, changes in enumerate(roles.values()):
        chart.draw_roles(axes, x, changes)
    seen = dict.fromkeys(role for changes in roles.values() for _, role in changes)
    words = {"follower": "follower" if seen.keys() - {"follower", "down"} else "up"}
    handles: list[object] = [Patch(color=ROLES[role], label=words.get(role, role)) for role in ROLES if role in seen]
    if any(event.end_s is None for event in shown):
        handles.append(Line2D([], [], color=style.VERMILLION, marker="x", linestyle="--", label="lost"))
    style.draw_legend(figure, title, handles)
    more = len(sent) - len(shown)
    note = f"The first {len(shown)} messages; {more} more are left out: from_s, until_s, leave_out. " if more else ""
    style.footnote(figure, f"{note}Time runs down, in seconds, not to scale.")
    return figure


class _Chart(Diagram):
    def _color(self, event: Event) -> str:
        return style.VERMILLION if event.end_s is None else style.GREY

    def draw_roles(self, axes: Axes, x: int, roles: Sequence[tuple[float, str]]) -> None:
        """Colour a lane. A role begins at the first arrow that starts or ends at its time."""
        moments = [(self.events[at].time_s, y) for at, y in self._starts.items()]
        moments += [(self.events[at].end_s or 0.0, y) for at, y in self._ends.items()]
        times_s, rows = zip(*sorted(dict(sorted(moments, reverse=True)).items()), strict=True)
        tops = [-0.5 if at_s <= times_s[0] else float(np.interp(at_s, times_s, rows)) for at_s, _ in roles]
        width = 0.015 * float(np.ptp(axes.get_xlim()))
        for (_, role), top, bottom in zip(roles, tops, [*tops[1:], self.height], strict=True):
            if bottom > top:
                axes.add_patch(Rectangle((x - width / 2, top), width, bottom - top, color=ROLES[role], linewidth=0))


def _message_event(record: MessageRecord) -> Event:
    sender, receiver = host_of_address(record.sender), host_of_address(record.receiver)
    text = message_label(record.message)
    return Event(record.sent_s, "message", sender, text, receiver, record.arrived_s, record.message)


def host_of_address(address: str) -> str:
    """Return the host of an address: `etcd-1` for `etcd-1/raft`."""
    return address.partition("/")[0]


def message_class(message: Any) -> type:
    """Return a message's class: for a batch that of its first message, for a response that of its payload."""
    if isinstance(message, RpcResult) and message.message is not None:
        return message_class(message.message)
    if isinstance(message, tuple) and not hasattr(message, "_fields") and message:
        return message_class(message[0])
    return type(message)


def _role_changes(
    lane: str, trace: Sequence[MessageRecord], control: pd.DataFrame | None, last_s: float
) -> list[tuple[float, str]]:
    """Return a member's role changes as (time, role), in time order."""
    events: list[tuple[float, int, str, int]] = []
    for record in trace:
        message, term = record.message, getattr(record.message, "term", 0)
        if host_of_address(record.sender) == lane and isinstance(message, VoteRequest):
            events.append((record.sent_s, 1, "precandidate" if message.pre else "candidate", term))
        elif host_of_address(record.sender) == lane and isinstance(message, LeaderMessage):
            events.append((record.sent_s, 1, "leader", term))
        elif host_of_address(record.receiver) == lane and record.arrived_s is not None:
            implied = "follower" if isinstance(message, LeaderMessage) else "outvoted"
            events.append((record.arrived_s, 0, implied, term))
    if control is not None:
        truth = control[(control["component"] == TRUTH) & (control["subject"] == lane)]
        words = {"down": "down", "up": "follower"}
        pairs = zip(truth["time_s"].tolist(), truth["event"].tolist(), strict=True)
        events += [(at_s, 2, words[event], -1) for at_s, event in pairs if event in words]
    roles, role, own_term = [(0.0, "follower")], "follower", 0
    for at_s, _, implied, term in sorted(events):
        if at_s > last_s:
            break
        new = _next_role(role, own_term, implied, term)
        own_term = max(own_term, term if implied != "precandidate" else 0)
        if new != role:
            roles.append((at_s, new))
            role = new
    return roles


def _next_role(role: str, own_term: int, implied: str, term: int) -> str:
    if term < 0:
        return implied
    if role == "down" or term < own_term:
        return role
    if implied == "outvoted":
        return "follower" if role in ("leader", "candidate") and term > own_term else role
    return implied
