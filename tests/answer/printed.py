"""Read the output of one variant, as `dsim run --full` prints it."""

from collections.abc import Sequence

from sim.answer import Overview
from sim.answer.overview.acted_timers import Candidate, NamedTimers
from sim.answer.overview.blocks import Paragraph
from sim.answer.overview.events import Events
from sim.experiment import Results


def lines_of(results: Results, variant: str = "baseline") -> dict[str, str]:
    """Return the labelled lines by their labels. A line without one continues the line above."""
    blocks = Overview(results.only([variant]), has_details=True).blocks()
    lines: dict[str, str] = {}
    for block in (block for block in blocks if isinstance(block, Paragraph) and not block.title):
        label = ""
        for line in block.lines:
            label = line.label or label
            lines[label] = f"{lines[label]}\n{line.text}" if label in lines else line.text
    return lines


def events_paragraph(results: Results, variants: Sequence[str]) -> Paragraph | None:
    """Return the timeline with the timers of all its lines, also for a healthy system."""
    events = Events(results, variants)
    return events.paragraph(NamedTimers(Candidate(wave.timers, is_during_harm=True) for wave, _ in events.waves))
