"""The loads of the parts, as means or for each time window. All utilizations are those of `select`."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from sim.experiment.selection.activity import Activity
from sim.experiment.selection.machines import Machines
from sim.ui.report.picture.balancers import arrivals_by_instance, balanced_services, shares_by_window
from sim.ui.report.picture.notes import Note, notes_of
from sim.ui.report.picture.parts import MachinePicture, Meter, Plain, Subject

DECIMALS = 2


class StillReadings(NamedTuple):
    """What a picture without a clock shows."""

    utilizations: Mapping[Subject, float]
    shares: Mapping[str, float]
    """Each instance's share of the calls to its service."""
    notes: Sequence[Note]
    note_texts: Sequence[str]

    def of_meter(self, meter: Meter) -> float:
        return max((self.utilizations.get(gauge, 0.0) for gauge in meter.resources), default=0.0)


def mean_utilizations(picture: MachinePicture, measured: Sequence[Activity]) -> dict[Subject, float]:
    machines, gauges = Machines(measured), [gauge for meter in _meters(picture) for gauge in meter.resources]
    return {
        Subject(kind, name): value
        for kind in dict.fromkeys(gauge.kind for gauge in gauges)
        for name, value in machines.values(kind, [gauge.name for gauge in gauges if gauge.kind == kind]).items()
    }


def mean_shares(model: Plain, measured: Sequence[Activity]) -> dict[str, float]:
    """Return each instance's share of the calls that arrived at its service in the measured time."""
    found: dict[str, float] = {}
    for instances in balanced_services(model).values():
        counts = np.sum([arrivals_by_instance(one.run, instances) @ one.is_measured for one in measured], axis=0)
        if counts.any():
            found.update(zip(instances, (counts / counts.sum()).tolist(), strict=True))
    return found


def share_text(shares: Iterable[float]) -> str:
    """Return `25 %`, or `10–40 %` for several instances."""
    percents = [f"{100 * share:.{1 if 0.0 < share < 0.01 else 0}f}" for share in sorted(shares)]
    return f"{'–'.join(dict.fromkeys([percents[0], percents[-1]]))} %"


def readings_json(model: Plain, picture: MachinePicture, activity: Activity) -> dict[str, Any]:
    """Return `MachineReadings` of `protocol.ts` for one run."""
    machines, notes = Machines([activity]), notes_of(model, activity)

    def percents(meter: Meter) -> list[int]:
        series = [found for gauge in meter.resources if (found := machines.series(activity, *gauge)) is not None]
        return _percents(np.max(series, axis=0)) if series else []

    return {
        "meters": [percents(meter) for meter in _meters(picture)],
        "shares": dict(_share_series(picture, shares_by_window(model, activity.run))),
        "notes": [_note_json(note) for note in notes],
        "show": "machines" if any(note.concerns_machines for note in notes) else "services",
    }


def _meters(picture: MachinePicture) -> Iterator[Meter]:
    return (meter for part in picture.parts for meter in part.meters)


def _percents(shares: np.ndarray) -> list[int]:
    percents: list[int] = np.rint(100.0 * np.nan_to_num(shares)).astype(int).tolist()
    return percents


def _share_series(picture: MachinePicture, shares: Mapping[str, np.ndarray]) -> Iterator[tuple[str, list[list[int]]]]:
    """Yield the name of each tile with its instance's share, or with the lowest and the highest of several."""
    for part in picture.parts:
        own = [shares[name] for name in part.names("instance") if name in shares]
        if own and len(part.names("service")) == 1:
            yield part.name, [_percents(one) for one in ((np.min(own, 0), np.max(own, 0)) if len(own) > 1 else own)]


def _note_json(note: Note) -> dict[str, Any]:
    spans = {str(subject): np.round(own, DECIMALS).tolist() for subject, own in note.spans.items()}
    return {"tone": note.tone, "word": note.word, "text": note.text, "spans": spans}
