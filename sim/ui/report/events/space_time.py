"""The space-time diagram of an event log: a lane for each client and instance, with time running down."""

import re
from base64 import b64encode
from collections.abc import Iterable, Mapping, Sequence
from html import escape
from itertools import cycle
from textwrap import fill
from typing import Any

from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.engine.control.log_entries import Event
from sim.engine.daemons import RpcResult
from sim.engine.inspection.data_uses import Role
from sim.engine.inspection.message_fates import Fate
from sim.experiment.replays.events import EventLog, shown_until_s
from sim.ui.report import style
from sim.ui.report.events.causal_selection import MOST_FAULTS, MOST_LANES, CausalSelection, is_client
from sim.ui.report.events.data_selection import DataSelection

MOST_MESSAGES, MOST_LINES, MOST_TITLE_LINES = 30, 5, 14
LINE_IN, LINE_CHARS, TITLE_CHARS = 0.15, 112, 82
GAP, MARGIN = 0.4, 0.4
"""The space below a label in lines, and beside the outer lanes in lanes."""
LOOP_CURVATURE, WIDEST_LOOP = 0.6, 4.0
"""A message to its own sender is a curve. Its width is limited, in lines, so that it never touches the next lane."""
LANE_COLOR = "#C9CDD2"
OPERATION_COLORS = style.BLUE, "#8E3B9C", style.BLACK, "#8A6D00"
LONGEST_ARROW = 12
"""A message that changes nothing and spans more events gets a short arrow with its time of arrival."""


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
    selection = _selection(log)
    positions = selection.positions() if selection else _first_positions(log)
    if not positions and not log.violation:
        raise DsimError("events: there are none in this window; choose another with from_s and until_s")
    diagram = Diagram(log, positions, notes=selection.notes if selection else None)
    first, *details = log.title.split("\n")[:MOST_TITLE_LINES]
    title = _wrapped(first, TITLE_CHARS)
    subtitle = "\n".join(_wrapped(line.strip(), LINE_CHARS) for line in details)
    lines = diagram.height + 1.3 * title.count("\n") + len(subtitle.splitlines())
    figure = style.new_figure(figsize=(style.WIDTH_IN, 1.5 + LINE_IN * lines), layout="constrained")
    diagram.draw(axes := figure.subplots())
    figure.suptitle(title, x=0.01, ha="left", weight="bold", size=11)
    if subtitle:
        axes.set_title(subtitle, loc="left", size=8.5, weight="normal")
    shown, total = (sum(event.kind == "message" for event in some) for some in (diagram.events.values(), log.events))
    key = "Green: a change of state. ×: not delivered."
    if log.violation:
        key += " Red: the offending operation." if log.violation.witnesses else ""
        key += " Grey: background work. Other colours: one for each operation in turn."
    services = dict.fromkeys(re.sub(r"-\d+$", "", lane) for lane in _lanes(diagram.events.values()))
    if kinds := [f"{name} is {kind}" for name in services if (kind := log.store_kinds.get(name, name)) != name]:
        key += f" Stores: {', '.join(kinds)}."
    if selection and selection.omissions:
        key += f" {selection.omissions}"
    style.footnote(figure, f"{shown} of {total:,} messages. Time runs down, in seconds, not to scale. {key}")
    return figure


def _selection(log: EventLog) -> CausalSelection | None:
    if not log.violation:
        return None
    has_commands = any(use.role is Role.COMMAND for use in log.uses.values())
    return (DataSelection if has_commands else CausalSelection)(log, log.violation)


def _first_positions(log: EventLog) -> list[int]:
    """Without a violation, choose the first messages, the state changes at their ends, and the faults."""
    events, messages = log.events, list[int]()
    lanes, ends = set[str | None](), set[tuple[str | None, float | None]]()
    for at, event in enumerate(events):
        fits = len(messages) < MOST_MESSAGES and len(lanes | {event.place, event.to}) <= MOST_LANES
        if event.kind == "message" and fits:
            messages.append(at)
            lanes |= {event.place, event.to}
            ends |= {(event.place, event.time_s), (event.to, event.end_s)}
    faults = [at for at, event in enumerate(events) if event.kind == "fault"][:MOST_FAULTS]
    ends |= {(events[at].place, events[at].end_s) for at in faults}  # the state after a restart
    states = [at for at, event in enumerate(events) if event.kind == "state"]
    if ends and len(states) > MOST_MESSAGES:
        states = [at for at in states if (events[at].place, events[at].time_s) in ends]
    return sorted(messages + faults + states[: 2 * MOST_MESSAGES])


class Diagram:
    """Each label has a row of its own, so that none overlap. x is in lanes, and y in lines of text."""

    def __init__(
        self, log: EventLog, positions: Sequence[int], lanes: Sequence[str] = (), notes: Mapping[int, str] | None = None
    ) -> None:
        self._notes = notes or {}
        self._log, self.events = log, {at: log.events[at] for at in positions}
        events = self.events.values()
        self.lanes = lanes or _lanes(events)
        self._is_detailed = any(event.state for event in log.events)
        if log.violation:
            self.until_s = shown_until_s(log.violation)
        else:
            self.until_s = max(one.time_s if one.kind == "fault" else one.end_s or one.time_s for one in events)
        origins = dict.fromkeys(one.origin for one in events if one.origin and is_client(one.origin[0]))
        self._colors = dict(zip(origins, cycle(OPERATION_COLORS)))
        self._labels = {at: self._label(at) for at in positions}
        self._starts, self._ends, self._ticks = dict[int, float](), dict[int, float](), dict[float, float]()
        self.height = self._assign_rows()

    def _has_ended(self, at: int) -> bool:
        return (end_s := self.events[at].end_s) is not None and end_s <= self.until_s

    def _is_shortened(self, at: int) -> bool:
        """Return whether a message arrives much later, and nothing in the diagram follows from it."""
        event, others = self.events[at], self.events.values()
        if not (self._log.violation and event.to and event.end_s and self._has_ended(at)):
            return False
        has_effect = any((one.place, one.time_s) == (event.to, event.end_s) for one in others)
        has_effect = has_effect or at in map(self._log.causes.get, self.events)
        return not has_effect and sum(event.time_s < one.time_s < event.end_s for one in others) > LONGEST_ARROW

    def _text(self, at: int) -> str:
        event = self.events[at]
        if event.kind != "message":
            return self._log.fault_labels.get(event.text, event.text)
        if hasattr(event.content, "_pushed_keys"):
            return event.text
        is_builtin = type(event.content).__module__.startswith(("sim.systems", "sim.engine.daemons", "builtins"))
        return message_label(event.content) if is_builtin and not self._is_detailed else event.text

    def _label(self, at: int) -> tuple[str, float, str]:
        """Return an event's wrapped text, its x and its alignment."""
        event, text = self.events[at], self._text(at)
        if event.kind == "fault":
            return _wrapped(text, LINE_CHARS - len("end of ")), 0.02 - MARGIN, "left"
        x, width = self.lanes.index(event.place), len(self.lanes) - 1 + 2 * MARGIN
        left_chars = int(LINE_CHARS * (x + MARGIN) / width)
        right_chars = LINE_CHARS - left_chars
        if event.to and event.to != event.place:
            is_right = self.lanes.index(event.to) > x
        else:
            is_right = right_chars >= min(left_chars, len(text) + 2)
        chars = max((right_chars if is_right else left_chars) - 2, 12)
        text = _wrapped(_with_short_floats(_without_padding(text)), chars)
        arrival = f"arrives at {event.end_s:.4f} s" if self._is_shortened(at) else ""
        if note := "; ".join(filter(None, (self._log.fates.get(at, Fate()).note, arrival, self._notes.get(at)))):
            text = fill(f"{text} [{note}]", chars)
        return (text, x + 0.01 * width, "left") if is_right else (text, x - 0.01 * width, "right")

    def _assign_rows(self) -> float:
        """Place the start and the end of each event, and return the height."""
        moments = [(event.time_s, at, False) for at, event in self.events.items()]
        moments += [
            (event.end_s or 0.0, at, True)
            for at, event in self.events.items()
            if self._has_ended(at) and not self._is_shortened(at)
        ]
        y = 0.0
        for time_s, at, is_end in sorted(moments):
            event = self.events[at]
            if is_end and event.kind == "message":
                is_instant = time_s == event.time_s
                self._ends[at] = y - GAP if is_instant else y
                y += 0.0 if is_instant else GAP
            else:
                self._ticks.setdefault(time_s, y + 0.5)
                y += self._labels[at][0].count("\n") + 1
                (self._ends if is_end else self._starts)[at] = y
                y += GAP
        if self._log.violation:
            self._ticks.setdefault(self.until_s, y + 0.5)
        return y + 1.2

    def draw(self, axes: Axes) -> None:
        for at, event in self.events.items():
            (text, x, align), y = self._labels[at], self._starts[at]
            top = y - text.count("\n") - 1
            if event.kind == "message":
                self._draw_arrow(axes, at, color := self._color(event))
                _write(axes, text, x, y, color, ha=align)
            elif event.kind == "state":
                use = self._log.uses.get(at)
                color = self._color(event) if use and use.flow is not None else style.GREEN
                axes.plot(self.lanes.index(event.place), top + 0.5, "o", color=color, markersize=3.5, zorder=5)
                is_notable = use is not None and use.role in (Role.LOSS, Role.CHECKED)
                _write(axes, text, x, y, color, ha=align, weight="bold" if is_notable else "normal")
            else:
                axes.axhspan(top, self._ends.get(at, self.height), color=style.ORANGE, alpha=0.12, linewidth=0)
                _write(axes, text, x, y, style.BLACK, style="italic")
                if at in self._ends:
                    _write(axes, f"end of {text}", x, self._ends[at], style.BLACK, style="italic")
        if self._log.violation:
            axes.axhline(self.height - 0.1, color=style.VERMILLION, linewidth=1.2)
            _write(axes, "violation", 0.02 - MARGIN, self.height - 0.2, style.VERMILLION, weight="bold")
        self._format_axes(axes)

    def _color(self, event: Event) -> str:
        if not (self._log.violation and event.origin and is_client(event.origin[0])):
            return style.GREY
        offending = [(one.session, one.called_s) for one in self._log.violation.witnesses[-1:]]
        return style.VERMILLION if event.origin in offending else self._colors[event.origin]

    def _draw_arrow(self, axes: Axes, at: int, color: str) -> None:
        event, y = self.events[at], self._starts[at]
        x, to = self.lanes.index(event.place), self.lanes.index(event.to or event.place)
        fate = self._log.fates.get(at, Fate(is_lost=event.end_s is None))
        line: dict[str, Any] = {"color": color, "linewidth": 1.8 if fate.is_intercepted else 0.8}
        if at in self._ends:
            arrow = line | {"arrowstyle": "-|>", "shrinkA": 0, "shrinkB": 0}
            curvature = min(LOOP_CURVATURE, WIDEST_LOOP / max(self._ends[at] - y, 1.0))
            bend = {"connectionstyle": f"arc3,rad={curvature}"} if x == to else {}
            axes.annotate("", (to, self._ends[at]), (x, y), arrowprops=arrow | bend)
        else:
            short_of, marker = (to - 0.15, ">") if to > x else (to + 0.15, "<")
            marker = "x" if fate.is_lost else marker
            axes.plot([x, short_of], [y, y + 0.2], f"--{marker}", markevery=[1], markersize=5, fillstyle="none", **line)

    def _format_axes(self, axes: Axes) -> None:
        lanes, rows = self.lanes, list(self._ticks.values())
        axes.vlines(range(len(lanes)), -0.5, self.height, color=LANE_COLOR, linewidth=2, zorder=0)
        axes.set_xticks(range(len(lanes)), lanes)
        axes.xaxis.tick_top()
        axes.tick_params(axis="both", length=0)
        axes.grid(visible=False)
        axes.spines[:].set_visible(False)
        axes.set_yticks(rows, [f"{time_s:.4f}" for time_s in self._ticks])
        axes.set(xlim=(-MARGIN, len(lanes) - 1 + MARGIN), ylim=(self.height, -0.5))
        axes.tick_params(axis="y", labelsize=8.5)
        axes.tick_params(axis="x", labelsize=9.5, labelrotation=30 if len(lanes) > MOST_LANES else 0)


def _lanes(events: Iterable[Event]) -> list[str]:
    """Return the clients and then the instances, with the services in the order of their first events."""
    places = [place for event in events if event.kind != "fault" for place in (event.place, event.to) if place]
    groups = {place: place.rstrip("-0123456789") for place in places}
    order = list(groups.values())
    lanes = sorted(groups, key=natural_sort_key)
    return sorted(lanes, key=lambda lane: (not is_client(lane), order.index(groups[lane]))) or [""]


def natural_sort_key(name: str) -> tuple[object, ...]:
    """Return a sort key that puts etcd-2 before etcd-10."""
    return tuple(int(part) if part.isdigit() else part for part in re.split(r"(\d+)", name))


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


def _write(axes: Axes, text: str, x: float, bottom: float, color: str, **options: Any) -> None:
    box = {"facecolor": "white", "edgecolor": "none", "alpha": 0.7, "pad": 0.0}
    options |= {"size": 8.5, "va": "bottom", "zorder": 4, "in_layout": False}
    axes.text(x, bottom - 0.1, text, color=color, bbox=box, **options)


def _wrapped(text: str, chars: int) -> str:
    return fill(text, chars, max_lines=MOST_LINES, placeholder=" …", break_on_hyphens=False)


def _without_padding(text: str) -> str:
    """Shorten long runs of one character, with which programs give a value its size."""
    return re.sub(r"(.)\1{20,}", r"\1\1\1…", text)


def _with_short_floats(text: str) -> str:
    """Round long floats to four decimals, or small ones to four digits."""

    def rounded(match: re.Match[str]) -> str:
        value = float(match[0])
        return f"{value:.4g}" if value < 0.1 else str(round(value, 4))

    return re.sub(r"(?<![\w.])\d+\.\d{8,}", rounded, text)
