"""Write calibrated values, narrowed unknowns, origins and the tested load into the text of a scenario."""

from collections.abc import Iterator

from sim.core.units import format_rate
from sim.importers.calibration.evaluation import Point
from sim.importers.calibration.narrowing import ParameterExtremes
from sim.importers.calibration.parameters import CalibrationParameter
from sim.scenario import Scenario
from sim.scenario.editing.editing import Edit, edited_scenario, parse_value
from sim.scenario.variants.unknowns import CORNERS, key_path

NARROW = "a load test that reaches saturation"
_ABOUT = {
    "cpu_scale": "the CPU time of {}",
    "io_scale": "the waiting time of {}",
    "cpu_share": "how much of the time of {} needs a core",
}


def write_calibration(
    scenario: Scenario, best: Point, ends: ParameterExtremes, load_per_s: float, is_saturated: bool
) -> tuple[Scenario, list[str]]:
    """Return the scenario read from its new text, and a warning if its layout could not be kept.

    The text is checked: its baseline must be the model that was simulated. Raises: DsimError if it cannot be.
    """
    changes = {p.key: value for p, position in best.items() if (value := p.values[position]) is not None}
    edits = list(_unknown_edits(best, ends, is_saturated))
    edits += [(("origins", key), {"basis": "inferred", "source": "load test"}) for key in changes]
    edits += _recorded_load_edits(scenario, load_per_s)
    result, keeps_layout = edited_scenario(scenario, scenario.baseline, changes, edits)
    lost = "The file could not be edited in place (it may use YAML anchors), so its comments are lost."
    return result, [] if keeps_layout else [lost]


def _unknown_edits(best: Point, ends: ParameterExtremes, is_saturated: bool) -> Iterator[Edit]:
    removed: list[Edit] = []
    for parameter in {**ends.pessimistic, **ends.optimistic}:
        own = best.get(parameter, parameter.start)
        positions = {corner: point.get(parameter, own) for corner, point in zip(CORNERS, ends, strict=True)}
        is_as_declared = (positions["pessimistic"], own, positions["optimistic"]) == (
            0,
            parameter.start,
            parameter.last_position,
        )
        if is_as_declared and parameter.unknown and "load test" not in parameter.unknown.narrow:
            continue
        entry = {
            corner: parse_value(parameter.candidate_text(position))
            for corner, position in positions.items()
            if position != own
        }
        if entry:
            yield ("unknowns", parameter.key), entry | _unknown_descriptions(parameter, is_saturated)
        elif parameter.unknown:
            removed.append((("unknowns", parameter.key), None))
    yield from removed  # last, so that the section keeps its position and its comment


def _unknown_descriptions(parameter: CalibrationParameter, is_saturated: bool) -> dict[str, str]:
    """Return the descriptive fields (`about`, `narrow`) of an entry of `unknowns:` after calibration, without the now
    outdated advice to add a load test."""
    path, declared = key_path(parameter.key), parameter.unknown
    about = declared.about if declared else _ABOUT[path[-1]].format(path[1])
    narrow = declared.narrow if declared else ""
    if is_saturated:
        narrow = " or ".join(advice for advice in narrow.split(" or ") if "load test" not in advice)
    elif not narrow or "load test" in narrow:
        narrow = NARROW
    return {name: phrase for name, phrase in (("about", about), ("narrow", narrow)) if phrase}


def _recorded_load_edits(scenario: Scenario, load_per_s: float) -> list[Edit]:
    rate = format_rate(load_per_s, 3)
    if scenario.recorded is None:
        return [(("recorded",), {"rate": rate})]
    return [(("recorded", "peak"), rate)] if load_per_s > 1.01 * scenario.recorded.highest_per_s else []
