"""The picture of a variant's system, as on the page: its machines and links, or its services and calls."""

import textwrap
from collections.abc import Sequence
from typing import Literal

from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.selection.activity import Activity, activities
from sim.model.forms import unknown
from sim.ui.report import style
from sim.ui.report.diagrams.machines import PIXELS_PER_INCH, MachineDrawing, NoteList
from sim.ui.report.drawing.sheet import LARGE, DrawingCanvas
from sim.ui.report.picture.balancers import balancers
from sim.ui.report.picture.build import machine_picture
from sim.ui.report.picture.notes import Note, notes_of
from sim.ui.report.picture.parts import MachinePicture, Plain
from sim.ui.report.picture.readings import StillReadings, mean_shares, mean_utilizations

_VIEWS = ("services", "machines")
_MARGIN_IN, _HEADER_IN, _LEAST_WIDTH_IN, _TITLE_CHAR_IN = 0.2, 0.68, 5.6, 0.115
_MOST_RUNS_SEARCHED = 5


@style.styled
def system(
    results: Results,
    variant: str | None = None,
    unfold: Sequence[str] = (),
    *,
    show: Literal["services", "machines"] | None = None,
) -> style.Picture:
    """Plot the system of a variant (by default the first) with its simulated loads.

    Numbered notes mark the faults, the saturated resources and the callers that list dead servers, in one run.

    Args:
        show: `machines` has the zones, machines, instances and links. `services` has the calls, with a thick frame
            around the culprit; it omits services without calls. The default is `machines` if a machine, a zone or a
            link had a fault or was saturated.
        unfold: the services that stay out of the collapsed groups of a large system. It implies `services`.

    Raises: DsimError for an unknown name.
    """
    if show not in (None, *_VIEWS):
        raise DsimError(f"show: {unknown('view', str(show), _VIEWS)}")
    variant = results.variants[0] if variant is None else variant
    measured, model = activities(results.of(variant), results.models[variant]), results.origin.models.get(variant, {})
    is_described = "network" in model and bool(measured)
    if show == "machines" and not is_described:
        raise DsimError(f"{results.title}: these results do not describe their machines; run the scenario again")
    shown, notes = _run_with_notes(model, measured) if is_described else (None, [])
    texts = [note.dated_text(shown.run.end_s) for note in notes] if shown else []
    readings = StillReadings({}, mean_shares(model, measured) if is_described else {}, notes, texts)
    if show == "machines" or (show is None and not unfold and any(note.concerns_machines for note in notes)):
        run = f"; notes of run {shown.run.replication + 1}" if shown and notes and len(measured) > 1 else ""
        readings = readings._replace(utilizations=mean_utilizations(machine_picture(model), measured))
        subtitle = f"variant {variant}; mean utilizations" if len(results.variants) > 1 else "mean utilizations"
        return _machine_plot(machine_picture(model, readings.utilizations), readings, results.title, subtitle + run)
    from sim.ui.report.diagrams.calls import call_plot  # networkx takes long to import

    return call_plot(results, variant, unfold, readings, balancers(model) if is_described else ())


def _run_with_notes(model: Plain, measured: Sequence[Activity]) -> tuple[Activity, list[Note]]:
    """Return the first run that has any notes, with those."""
    noted = ((activity, notes_of(model, activity)) for activity in measured[:_MOST_RUNS_SEARCHED])
    return next(((activity, notes) for activity, notes in noted if notes), (measured[0], []))


def _machine_plot(picture: MachinePicture, readings: StillReadings, title: str, subtitle: str) -> style.Picture:
    width_in, height_in = max(picture.width / PIXELS_PER_INCH, _LEAST_WIDTH_IN), picture.height / PIXELS_PER_INCH
    notes = NoteList(readings, picture.captions, width_in)
    bottom = -height_in - notes.height_in - 1.5 * _MARGIN_IN
    sheet = DrawingCanvas(-_MARGIN_IN, bottom, width_in + _MARGIN_IN, _HEADER_IN)
    title = textwrap.shorten(title, int(width_in / _TITLE_CHAR_IN), placeholder=" …")
    sheet.draw_text(0.0, _HEADER_IN - 0.22, title, LARGE, weight="bold", color=style.BLACK)
    sheet.draw_text(0.0, _HEADER_IN - 0.45, subtitle)
    MachineDrawing(sheet, 0.0, 0.0, readings).draw(picture)
    notes.draw(sheet, 0.0, -height_in - 0.75 * _MARGIN_IN)
    return sheet.figure
