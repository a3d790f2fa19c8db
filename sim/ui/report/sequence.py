"""A message sequence chart: which member sent what to whom, which messages were lost, and who was the leader.

Time runs downwards, with one lane per member. The scale is stretched where much happens, as the labels on the left
show. Roles are inferred from each member's messages; deaths come from the control plane's journal.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch, Rectangle

from sim.core.errors import DsimError
from sim.core.moved import class_names
from sim.engine._control.control_messages import MessageRecord
from sim.engine.daemons import RpcResult
from sim.engine.observed.journal import TRUTH
from sim.systems.protocols.raft.messages import LeaderMessage, VoteRequest
from sim.ui.report import style

if TYPE_CHECKING:
    import pandas as pd

ROLES = {
    "follower": "#C9CDD2", "precandidate": "#F3D79B", "candidate": style.ORANGE, "leader": style.GREEN,
    "down": style.VERMILLION,
}  # fmt: skip
MESSAGES_SHOWN = 120
STEP_IN, LANE_WIDTH, AROUND_IN, TALLEST_IN = 0.24, 0.05, 2.0, 20.0
SHORTEST_STEP, LONGEST_STEP = 0.45, 2.6
"""Range of the distance between consecutive events, in units of `STEP_IN`; it grows with the logarithm of the gap."""
LABEL_APART = 0.85
"""Minimum distance between two time labels, in steps."""
LABEL_AT = 0.74
"""Position of a message's label along its arrow, from 0 to 1."""


@dataclass(frozen=True, slots=True)
class _TimeAxisScale:
    """The non-linear mapping from times to vertical positions."""

    at_s: np.ndarray
    y: np.ndarray

    def __call__(self, time_s: float) -> float:
        return float(np.interp(time_s, self.at_s, self.y))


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
        if from_s <= record.sent_s < until_s and class_names(message_class(record.message)).isdisjoint(leave_out)
    ]
    if not sent:
        raise DsimError(
            "trace: has no message in this time range; draw other times, or run Simulation(model, trace_messages=True)"
        )
    shown = sent[:MESSAGES_SHOWN]
    lanes = sorted(
        {host_of_address(end) for record in shown for end in (record.sender, record.receiver)}, key=_natural_sort_key
    )
    x = {lane: float(number) for number, lane in enumerate(lanes)}
    first_s, last_s = (
        shown[0].sent_s,
        max(record.sent_s if record.arrived_s is None else record.arrived_s for record in shown),
    )
    roles = {lane: _role_changes(lane, trace, control, last_s) for lane in lanes}
    scale = _build_time_scale(shown, roles, first_s, last_s)
    height_in = min(AROUND_IN + STEP_IN * float(scale.y[-1]), TALLEST_IN)
    figure = style._new_figure(figsize=(style.WIDTH_IN, height_in), layout="constrained")
    axes = figure.subplots()
    for lane, changes in roles.items():
        _draw_lifeline(axes, x[lane], changes, scale, first_s, last_s)
    for record in shown:
        _draw_message(axes, x, record, scale)
    _format_axes(axes, lanes, scale)
    seen = dict.fromkeys(role for changes in roles.values() for _, role in changes)
    words = {"follower": "follower" if seen.keys() - {"follower", "down"} else "up"}
    handles: list[object] = [Patch(color=ROLES[role], label=words.get(role, role)) for role in ROLES if role in seen]
    if any(record.arrived_s is None for record in shown):
        handles.append(Line2D([], [], color=style.VERMILLION, marker="x", linestyle="--", label="lost"))
    style.draw_legend(figure, title, handles)
    more = len(sent) - len(shown)
    note = f"The first {len(shown)} messages; {more} more are left out: from_s, until_s, leave_out. " if more else ""
    style.footnote(figure, f"{note}Time runs down, in seconds; the scale is stretched where events are dense.")
    return figure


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


def message_kind_label(message: Any) -> str:
    """Return a label such as `vote request` or `pre-vote reply: no`; for a batch, the first and how many more."""
    if isinstance(message, tuple) and not hasattr(message, "_fields"):
        rest = f" +{len(message) - 1}" if len(message) > 1 else ""
        return f"{message_kind_label(message[0])}{rest}" if message else "nothing"
    if isinstance(message, str):
        return message
    if isinstance(message, RpcResult):
        return message_kind_label(message.message) if message.message is not None else message.outcome
    words = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", type(message).__name__).lower()
    words = f"pre-{words}" if getattr(message, "pre", False) else words
    no = getattr(message, "granted", True) is False or getattr(message, "rejected", False)
    entries = len(getattr(message, "entries", ()))
    return f"{words}{': no' if no else ''}{f' of {entries}' if entries else ''}"


def message_label(message: Any) -> str:
    """Return a message's label with its term, if it has one."""
    term = getattr(message, "term", None)
    return f"{message_kind_label(message)} t{term}" if term else message_kind_label(message)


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


def _build_time_scale(
    shown: Sequence[MessageRecord], roles: Mapping[str, Sequence[tuple[float, str]]], first_s: float, last_s: float
) -> _TimeAxisScale:
    moments = {record.sent_s for record in shown} | {
        record.arrived_s for record in shown if record.arrived_s is not None
    }
    moments |= {at_s for changes in roles.values() for at_s, _ in changes if first_s < at_s < last_s}
    at_s = np.array(sorted(moments))
    if len(at_s) == 1:
        return _TimeAxisScale(np.array([at_s[0], at_s[0] + 1e-9]), np.array([0.0, 1.0]))
    gaps = np.diff(at_s)
    decades = np.log10(gaps / gaps.min())
    steps = SHORTEST_STEP + (LONGEST_STEP - SHORTEST_STEP) * decades / max(decades.max(), 3.0)
    return _TimeAxisScale(at_s, np.concatenate([[0.0], np.cumsum(steps)]))


def _draw_lifeline(
    axes: Axes, x: float, roles: Sequence[tuple[float, str]], scale: _TimeAxisScale, first_s: float, last_s: float
) -> None:
    for place, (at_s, role) in enumerate(roles):
        until_s = roles[place + 1][0] if place + 1 < len(roles) else last_s
        if until_s > first_s:
            top, bottom = scale(max(at_s, first_s)), scale(until_s)
            bar = Rectangle((x - LANE_WIDTH, top), 2 * LANE_WIDTH, bottom - top, color=ROLES[role], linewidth=0)
            axes.add_patch(bar)


def _draw_message(axes: Axes, x: Mapping[str, float], record: MessageRecord, scale: _TimeAxisScale) -> None:
    start_x, end_x = x[host_of_address(record.sender)], x[host_of_address(record.receiver)]
    side = LANE_WIDTH if end_x >= start_x else -LANE_WIDTH
    start, lost = (start_x + side, scale(record.sent_s)), record.arrived_s is None
    end = (end_x - side, scale(record.sent_s) + 0.6 if record.arrived_s is None else scale(record.arrived_s))
    if lost:
        end = (start[0] + 0.6 * (end[0] - start[0]), end[1])
        axes.plot([start[0], end[0]], [start[1], end[1]], color=style.VERMILLION, linewidth=0.8, linestyle="--")
        axes.plot(*end, marker="x", color=style.VERMILLION, markersize=6)
    else:
        arrow = {"arrowstyle": "-|>", "color": style.GREY, "linewidth": 0.8, "shrinkA": 0, "shrinkB": 0}
        axes.annotate("", end, start, arrowprops=arrow, zorder=2)
    along = 0.45 if lost else LABEL_AT
    at = (start[0] + along * (end[0] - start[0]), start[1] + along * (end[1] - start[1]))
    colour = style.VERMILLION if lost else style.BLACK
    axes.annotate(
        message_label(record.message), at, ha="center", va="bottom", size=style.SMALL, color=colour, zorder=4,
        bbox={"facecolor": "white", "edgecolor": "none", "alpha": 0.75, "pad": 0.4},
    )  # fmt: skip


def _format_axes(axes: Axes, lanes: Sequence[str], scale: _TimeAxisScale) -> None:
    axes.set_xlim(-0.3, len(lanes) - 0.7)
    axes.set_ylim(float(scale.y[-1]) + 0.6, -0.8)
    axes.set_xticks(range(len(lanes)), lanes)
    axes.xaxis.tick_top()
    axes.tick_params(axis="both", length=0)
    axes.grid(visible=False)
    for spine in axes.spines.values():
        spine.set_visible(False)
    written = [0]
    for place in range(1, len(scale.y)):
        if scale.y[place] - scale.y[written[-1]] >= LABEL_APART:
            written.append(place)
    spread_s = float(scale.at_s[-1] - scale.at_s[0])
    decimals = 3 if spread_s >= 5.0 else 4
    axes.set_yticks(scale.y[written], [f"{scale.at_s[place]:.{decimals}f}" for place in written])


def _natural_sort_key(name: str) -> tuple[object, ...]:
    """Return a sort key that puts etcd-2 before etcd-10."""
    return tuple(int(part) if part.isdigit() else part for part in re.split(r"(\d+)", name))
