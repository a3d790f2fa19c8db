"""The events of a log that its space-time diagram draws."""

from sim.ui.report.events.space_time import _first_positions, _selection


def select_events(log):
    selection = _selection(log)
    return [log.events[at] for at in (selection.positions() if selection else _first_positions(log))]
