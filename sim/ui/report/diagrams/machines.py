"""Draw the picture of machines and links with Matplotlib. The page draws the same parts in `machines/parts.tsx`."""

import textwrap
from collections.abc import Sequence

from sim.ui.report import style
from sim.ui.report.drawing.sheet import BEHIND, BOXES, LABELS, LINES, SMALL, DrawingCanvas
from sim.ui.report.picture.notes import Note
from sim.ui.report.picture.parts import HEADER, PADDING, ROW, Box, MachinePicture, Part
from sim.ui.report.picture.readings import StillReadings, share_text

PIXELS_PER_INCH = 100.0
TITLE_PT, TEXT_PT, NOTE_PT = SMALL, 7.5, 9.5
NOTE_LINE_IN, NOTE_CHAR_IN, NOTE_INDENT_IN = 0.19, 0.072, 0.24
MOST_NOTES = 6
HIGH, FULL = 0.7, 0.9
"""The utilizations from which a bar is orange and vermillion, as on the page."""
FIGURE_ROOM = 40.0
FILLS = {"region": "#E3E7EB", "zone": "#F1F3F5", "vertex": "#F1F3F5", "instance": "#E4EFF9", "clients": "#FAFAFA"}
EDGE, LINK = "#B4BAC0", "#8A9199"
TONE_COLOURS = {"fault": style.VERMILLION, "saturated": "#B0006E", "stale": "#9A6700"}
PLACES = ("region", "zone", "vertex")


def load_colour(utilization: float) -> str:
    return style.VERMILLION if utilization >= FULL else style.ORANGE if utilization >= HIGH else style.BLUE


class MachineDrawing:
    """Draws a picture onto a sheet, with its top left corner at (`left`, `top`) in inches."""

    def __init__(self, sheet: DrawingCanvas, left: float, top: float, readings: StillReadings) -> None:
        self._sheet, self._left, self._top, self._readings = sheet, left, top, readings

    def draw(self, picture: MachinePicture) -> None:
        for part in picture.parts:
            notes = self._notes_on(part)
            if part.path:
                self._draw_path(part, notes)
            if part.box:
                self._draw_box(part, part.box, notes)

    def _notes_on(self, part: Part) -> dict[int, Note]:
        """Return the notes about a part, by their numbers in the list."""
        own = {*part.subjects, *(gauge for meter in part.meters for gauge in meter.resources)}
        return {number: note for number, note in enumerate(self._readings.notes, 1) if not own.isdisjoint(note.spans)}

    def _at(self, x: float, y: float) -> tuple[float, float]:
        return self._left + x / PIXELS_PER_INCH, self._top - y / PIXELS_PER_INCH

    def _draw_path(self, link: Part, notes: dict[int, Note]) -> None:
        load = max(map(self._readings.of_meter, link.meters), default=0.0)
        is_cut = any(note.word == "cut" for note in notes.values())
        colour = load_colour(load) if load >= 0.01 else LINK
        self._sheet.axes.plot(
            *zip(*(self._at(*point) for point in link.path), strict=True),
            color=TONE_COLOURS[next(iter(notes.values())).tone] if notes else colour,
            linewidth=(1.2 + 4.0 * min(load, 1.0)) * self._sheet.scale,
            linestyle=(0, (2.5, 1.5)) if is_cut else "solid",
            solid_joinstyle="round",
            solid_capstyle="butt",
            zorder=LINES,
        )
        if notes and not link.box:
            (x0, y0), (x1, y1) = link.path[0], link.path[-1]
            self._draw_numbers((x0 + x1) / 2.0, (y0 + y1) / 2.0, notes)

    def _draw_box(self, part: Part, box: Box, notes: dict[int, Note]) -> None:
        first, is_tile = next(iter(notes.values()), None), part.kind == "instance"
        is_backdrop = part.kind in ("region", "zone")
        left, middle = self._at(box.x, box.centre[1])
        self._sheet.draw_box(
            left, middle, box.width / PIXELS_PER_INCH, box.height / PIXELS_PER_INCH, 0.03 if is_tile else 0.06,
            facecolor=FILLS.get(part.kind, "white"),
            edgecolor=TONE_COLOURS[first.tone] if first else "none" if is_tile else EDGE,
            linewidth=(1.6 if first else 0.7) * self._sheet.scale,
            linestyle=(0, (3, 1.5)) if first and first.word == "cut" else "solid",
            zorder=BEHIND if is_backdrop else BOXES,
        )  # fmt: skip
        y = box.y + (box.height if is_tile else HEADER) / 2.0 + 0.5
        colour, weight = style.GREY if part.kind in PLACES else style.BLACK, "normal" if is_tile else "bold"
        self._sheet.draw_text(*self._at(box.x + PADDING, y), part.title, TITLE_PT, color=colour, weight=weight)
        self._draw_aside(part, box.x + box.width - PADDING, y, notes)
        for row, meter in enumerate(part.meters):
            self._draw_meter(meter.label, self._readings.of_meter(meter), box, box.y + HEADER + (row + 0.4) * ROW)

    def _draw_aside(self, part: Part, right: float, y: float, notes: dict[int, Note]) -> None:
        """Write the part's aside, or an instance's share. A note's word takes the place of either."""
        shares = [self._readings.shares[name] for name in part.names("instance") if name in self._readings.shares]
        share = share_text(shares) if shares and len(part.names("service")) == 1 else ""
        if not notes:
            self._sheet.draw_text(
                *self._at(right, y), f"{share} of calls" if share else part.aside, TEXT_PT, ha="right"
            )
            return
        first = next(iter(notes.values()))
        left = self._draw_numbers(right - 4.0, y - 0.5, notes)
        word = f"{share} of calls" if share and first.tone == "saturated" and len(notes) == 1 else first.word
        text = word if len(notes) < 3 else ""
        self._sheet.draw_text(*self._at(left, y), text, TEXT_PT, ha="right", color=TONE_COLOURS[first.tone])

    def _draw_numbers(self, x: float, y: float, notes: dict[int, Note]) -> float:
        """Draw the numbers of the listed notes, the last one at x. Return where the room to their left begins."""
        for number in reversed([number for number in notes if number <= MOST_NOTES][:3]):
            draw_number(self._sheet, *self._at(x, y), number, notes[number])
            x -= 15.0
        return x + 5.0

    def _draw_meter(self, label: str, utilization: float, box: Box, y: float) -> None:
        start = box.x + PADDING + max(6.4 * len(label) + 6.0, 32.0)
        length = box.x + box.width - PADDING - FIGURE_ROOM - start
        self._sheet.draw_text(*self._at(box.x + PADDING, y), label, TEXT_PT)
        for share, colour in (1.0, style.PALE), (min(utilization, 1.0), load_colour(utilization)):
            self._sheet.draw_band(*self._at(start, y + 3.5), share * length / PIXELS_PER_INCH, 0.08, colour, LABELS)
        figure = f"{100 * utilization:.0f} %"
        self._sheet.draw_text(*self._at(box.x + box.width - PADDING, y), figure, TEXT_PT, ha="right", color=style.BLACK)


def draw_number(sheet: DrawingCanvas, x: float, y: float, number: int, note: Note) -> None:
    """Draw the badge that connects a note with its parts."""
    colour = TONE_COLOURS[note.tone]
    sheet.axes.plot(x, y, "o", markersize=9.5 * sheet.scale, color=colour, markeredgewidth=0, zorder=LABELS)
    sheet.draw_text(x, y - 0.005, str(number), TEXT_PT - 0.5, ha="center", color="white", weight="bold")


class NoteList:
    """The numbered notes and the captions below a picture that is `width_in` wide."""

    def __init__(self, readings: StillReadings, captions: Sequence[str], width_in: float) -> None:
        chars, hidden = int((width_in - NOTE_INDENT_IN) / NOTE_CHAR_IN), len(readings.notes) - MOST_NOTES
        self._notes = readings.notes[:MOST_NOTES]
        texts = [*readings.note_texts[:MOST_NOTES], *([f"and {hidden:,} more"] if hidden > 0 else []), *captions]
        self._paragraphs = [textwrap.wrap(text, chars, max_lines=3, placeholder=" …") for text in texts]
        self.height_in = NOTE_LINE_IN * sum(map(len, self._paragraphs))

    def draw(self, sheet: DrawingCanvas, left: float, top: float) -> None:
        y = top - NOTE_LINE_IN / 2.0
        for number, lines in enumerate(self._paragraphs, 1):
            is_note = number <= len(self._notes)
            if is_note:
                draw_number(sheet, left + 0.08, y, number, self._notes[number - 1])
            for line in lines:
                colour = style.BLACK if is_note else style.GREY
                sheet.draw_text(left + NOTE_INDENT_IN * is_note, y, line, NOTE_PT, color=colour)
                y -= NOTE_LINE_IN
