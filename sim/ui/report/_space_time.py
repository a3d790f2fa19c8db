"""The space-time diagram of an event log: a lane for each client and instance, with time running down."""

from __future__ import annotations

from base64 import b64encode
from collections import Counter
from collections.abc import Mapping, Sequence
from html import escape
from textwrap import fill
from typing import Any

import numpy as np
from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.engine._event_log import Event
from sim.experiment._events import EventLog
from sim.ui.report import sequence, style

MOST_MESSAGES, MOST_LANES, MOST_FAULTS = 30, 9, 12
ROW_IN, LINE_CHARS = 0.19, 115
Rows = Mapping[tuple[int, bool], int]
"""The row of each event's start (False) and end (True), by the event's position."""


def event_log_html(log: EventLog) -> str:
    if not log.events:
        return f"<p>{escape(log.title)}: no events</p>"
    png, size = space_time(log)._repr_png_()
    return (
        f'<img alt="{escape(log.title)}" width="{size["width"]}" src="data:image/png;base64,{b64encode(png).decode()}">'
    )


@style.styled
def space_time(log: EventLog) -> style.Picture:
    """Raises: DsimError if the log is empty."""
    if not (events := select_events(log)):
        raise DsimError("events: there are none in this window; choose another with from_s and until_s")
    places = {place for event in events if event.kind != "fault" for place in (event.place, event.to) if place}
    lanes = sorted(places, key=lambda lane: (not _is_client(lane), sequence._natural_sort_key(lane))) or [""]
    times_s, rows = _assign_rows(events)
    figure = style._new_figure(figsize=(style.WIDTH_IN, 1.5 + ROW_IN * len(times_s)), layout="constrained")
    axes, witnesses = figure.subplots(), _witnesses(log)
    offending = witnesses[-1:] if log._violation and log._violation.witnesses else []
    is_detailed = any(event.state for event in log.events)
    for number, event in enumerate(events):
        start, end = rows[number, False], rows.get((number, True))
        if event.kind == "message":
            color = style.BLUE if event.origin in witnesses else style.GREY
            _draw_message(
                axes, lanes, event, start, end, style.VERMILLION if event.origin in offending else color, is_detailed
            )
        elif event.kind == "state":
            axes.plot(x := lanes.index(event.place), start, "o", color=style.GREEN, markersize=3.5, zorder=5)
            text = _clipped(event.text, int(LINE_CHARS * (len(lanes) - x) / (len(lanes) + 0.3)))
            _label(axes, text, x + 0.05, start, style.GREEN, ha="left")
        else:
            axes.axhspan(start, len(times_s) if end is None else end, color=style.ORANGE, alpha=0.12, linewidth=0)
            for row, text in (start, event.text), (end, f"end of {event.text}"):
                if row is not None:
                    _label(axes, _clipped(text, LINE_CHARS), -0.28, row, style.BLACK, ha="left", style="italic")
    _format_axes(axes, lanes, times_s)
    figure.suptitle(fill(_clipped(log.title, 240), 82), x=0.01, ha="left", weight="bold", size=11, parse_math=False)
    shown, total = (sum(event.kind == "message" for event in some) for some in (events, log.events))
    key = "Green: a change of state. ×: not delivered." + (" Red: the offending operation." if offending else "")
    style.footnote(figure, f"{shown} of {total:,} messages. Time runs down, in seconds, not to scale. {key}")
    return figure


def select_events(log: EventLog) -> list[Event]:
    """Return the messages that fit into a diagram, the state changes at their ends, and the faults."""
    shown, lanes, ends = set[int](), set[str | None](), set[tuple[str | None, float | None]]()
    for event in _ranked_messages(log):
        if len(shown) < MOST_MESSAGES and len(lanes | {event.place, event.to}) <= MOST_LANES:
            shown.add(id(event))
            lanes |= {event.place, event.to}
            ends |= {(event.place, event.time_s), (event.to, event.end_s)}
    faults = [event for event in log.events if event.kind == "fault"][:MOST_FAULTS]
    ends |= {(fault.place, fault.end_s) for fault in faults}  # the state after a restart
    states = [event for event in log.events if event.kind == "state"]
    if log._violation:
        ends |= {(event.place, event.time_s) for event in states if event.time_s == log._violation.time_s}
    if ends and (log._violation or len(states) > MOST_MESSAGES):
        states = [event for event in states if (event.place, event.time_s) in ends]
    shown |= {*map(id, faults), *map(id, states[: 2 * MOST_MESSAGES])}
    return [event for event in log.events if id(event) in shown]


def _ranked_messages(log: EventLog) -> list[Event]:
    """For a violation: the messages of its operations, then background messages that change a state, the rarest kinds
    and the latest first. Other clients are left out if the violation names its operations."""
    messages, witnesses = [event for event in log.events if event.kind == "message"], _witnesses(log)
    if not log._violation:
        return messages
    changes = {(event.place, event.time_s) for event in log.events if event.kind == "state"}
    effective = {event.origin for event in messages if (event.to, event.end_s) in changes}
    kinds = {event.origin: event.text.partition("(")[0] for event in reversed(messages)}
    counts = Counter(kinds.values())
    others = [
        event
        for event in messages
        if event.origin and event.origin in effective and event.time_s <= log._violation.time_s
        if not (witnesses and _is_client(event.origin[0]))
    ]
    own = [event for event in messages if event.origin in witnesses]
    own.sort(key=lambda event: not (_is_client(event.place) or _is_client(event.to or "")))
    return own + sorted(others, key=lambda event: (counts[kinds[event.origin]], -event.time_s)) or messages[::-1]


def _witnesses(log: EventLog) -> list[tuple[str, float]]:
    """Return the origins of the operations that matter, with the offending one last."""
    needed = [(event.place, event.time_s) for event in log.events if log._is_shrunk and event.to and "." in event.place]
    return needed + [(one.session, one.called_s) for one in log._violation.witnesses] if log._violation else []


def _is_client(place: str) -> bool:
    return "." in place or "@" in place


def _assign_rows(events: Sequence[Event]) -> tuple[list[float], Rows]:
    """Give each start and each later end a row of its own, so that no labels overlap. Also return the rows' times."""
    last_s = max(event.time_s if event.kind == "fault" else event.end_s or event.time_s for event in events)
    moments = [(event.time_s, number, False) for number, event in enumerate(events)]
    moments += [
        (one.end_s, number, True) for number, one in enumerate(events) if one.end_s and one.time_s < one.end_s <= last_s
    ]
    moments.sort()
    return [moment[0] for moment in moments], {moment[1:]: row for row, moment in enumerate(moments)}


def _draw_message(
    axes: Axes, lanes: Sequence[str], event: Event, start: int, end: int | None, color: str, is_detailed: bool
) -> None:
    x, to = lanes.index(event.place), lanes.index(event.to)
    if event.end_s is None:
        axes.plot(
            [x, x + 0.8 * (to - x)],
            [start + 0.4, start + 0.6],
            "--x",
            markevery=[1],
            color=color,
            linewidth=0.8,
            markersize=5,
        )
    else:
        arrow = {"arrowstyle": "-|>", "color": color, "linewidth": 0.8, "shrinkA": 0, "shrinkB": 0}
        bend = {"connectionstyle": "arc3,rad=0.6"} if x == to else {}
        axes.annotate("", (to, (end or start) + 0.4), (x, start + 0.4), arrowprops=arrow | bend)
    is_builtin = not is_detailed and type(event.content).__module__.startswith(
        ("sim.systems", "sim.engine.daemons", "builtins")
    )
    text = _clipped(
        sequence.message_label(event.content) if is_builtin else event.text, int(1.3 * LINE_CHARS / len(lanes))
    )
    _label(axes, text, x + (0.05 if to >= x else -0.05), start, color, ha="left" if to >= x else "right")


def _label(axes: Axes, text: str, x: float, row: int, color: str, **options: Any) -> None:
    box = {"facecolor": "white", "edgecolor": "none", "alpha": 0.7, "pad": 0.0}
    axes.text(
        x,
        row,
        text,
        color=color,
        size=8.5,
        va="center",
        bbox=box,
        zorder=4,
        parse_math=False,
        in_layout=False,
        **options,
    )


def _clipped(text: str, chars: int) -> str:
    return text if len(text) <= chars else f"{text[: chars - 1]}…"


def _format_axes(axes: Axes, lanes: Sequence[str], times_s: Sequence[float]) -> None:
    axes.vlines(range(len(lanes)), -0.8, len(times_s), color=sequence.ROLES["follower"], linewidth=2, zorder=0)
    distinct_s, first_rows = np.unique(times_s, return_index=True)
    sequence._format_axes(axes, lanes, sequence._TimeAxisScale(distinct_s, first_rows))
    axes.set(xlim=(-0.3, len(lanes)), ylim=(len(times_s), -0.8))
    axes.tick_params(axis="y", labelsize=8.5)
    axes.tick_params(axis="x", labelsize=9.5)
