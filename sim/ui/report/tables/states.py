"""Failure states as a table, for a terminal and for notebooks."""

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.numbers import LEAST_SHARE, MISSING, format_estimate, format_quantity
from sim.core.statistics import Estimate
from sim.core.traffic.cron import DAY_S
from sim.experiment.state_runs import WeightedStates
from sim.experiment.states import YEAR_S, FailureState, States

STATES_SHOWN = 24
USUALLY = 0.99


def states_grid(states: States, weighted: WeightedStates | None = None) -> TextTable:
    """Return the table of failure states (how many instances of each service are up), the most probable first. With
    `weighted`, add each state's availability and a total row."""
    found = states.states[:STATES_SHOWN]
    services = list(states.instances)
    sources = [] if weighted is None else list(weighted.availability)
    headers = [f"{name} up" for name in services] or ["up"]
    headers += ["of the time", *(["if independent"] if states.independent else []), "lasts", "times a year"]
    headers += [f"{name} available" for name in sources]
    runs = {} if weighted is None else {run.state.label: run for run in weighted.runs}
    rows = [
        [
            *([f"{state.up[name]} of {states.instances[name]}" for name in services] or ["all"]),
            _probability_text(state.probability),
            *_if_independent(states, state),
            format_estimate(state.mean_duration_s, "time"), _visits_per_year(states, state),
            *(
                format_estimate(runs[state.label].availability[name], "share") if state.label in runs else MISSING
                for name in sources
            ),
        ]
        for state in found
    ]  # fmt: skip
    if weighted is not None:
        rows.append(
            [
                "all",
                *[""] * (len(services) - 1),
                "100 %",
                *(["100 %"] if states.independent else []),
                "",
                "",
                *(format_estimate(availability, "share") for availability in weighted.availability.values()),
            ]
        )
    hidden = len(states.states) - len(found)
    return TextTable(
        f"Failure states of {states.model.variant}",
        headers,
        rows,
        names=max(len(services), 1),
        caption=f"and {hidden} rarer ones" if hidden > 0 else "",
        lines=() if weighted is None else (len(rows) - 2,),
    )


def states_sentences(states: States, weighted: WeightedStates | None = None) -> list[str]:
    """Return sentences on how much time was simulated, which failure states never occurred, and which effects are
    ignored."""
    episodes = sum(state.visits for state in states.states)
    years = states.total_s / YEAR_S
    length = f"{format_quantity(years)} years in {states.replications} replications"
    if states.replications == 1:
        is_days = states.total_s > DAY_S
        length = f"{format_quantity(states.total_s / DAY_S)} d" if is_days else format_quantity(states.total_s, "time")
    visits = f"{episodes:,} visits to {len(states.states):,} states" if len(states.states) > 1 else "there is one state"
    notes = states.notes if weighted is None else weighted.notes
    return [
        f"Faults alone over {length}: {visits}.",
        *(_lower_bound_sentences(states) if states.replications > 1 else ()),
        *_recorded_sentences(states),
        *notes,
    ]


def states_html(states: States) -> str:
    return to_html(states_grid(states)) + html_paragraph(states_sentences(states))


def _lower_bound_sentences(states: States) -> list[str]:
    """Return a sentence for each service on the fewest instances that it ever had up."""
    found = []
    for name, total in states.instances.items():
        fewest = min(state.up[name] for state in states.states)
        if fewest > 0:
            bound = states.at_least(name, fewest)
            found.append(
                f"{name} never had fewer than {fewest} of {total} instances up: less than "
                f"{format_quantity(1.0 - bound.low, 'share', 2).removeprefix('< ')} of the time, with 95 % confidence."
            )
    return found


def _if_independent(states: States, state: FailureState) -> list[str]:
    """Return the cell with a state's probability under independent faults, if outages come from a file."""
    if states.independent is None:
        return []
    return [
        next((_probability_text(one.probability) for one in states.independent.states if one.key == state.key), MISSING)
    ]


def _recorded_sentences(states: States) -> list[str]:
    """Return for each service how many instances recorded outages leave, beside what independent faults would."""
    if (independent := states.independent) is None:
        return []

    def usually_up(observed: States, service: str) -> int:
        counts = range(observed.instances[service], 0, -1)
        return next((count for count in counts if observed.at_least(service, count).value >= USUALLY), 0)

    return [
        f"For {format_quantity(USUALLY, 'share', 2)} of the time, {name} has at least {usually_up(states, name)} of "
        f"{total} instances up; with independent faults of the same means, {usually_up(independent, name)}."
        for name, total in states.instances.items()
        if total > 1
    ]


def _probability_text(probability: Estimate) -> str:
    """Format a probability as a share, or as `1 in 5,900,000` if it is too small for that."""
    if probability.value >= LEAST_SHARE or probability.value == 0.0:
        return format_estimate(probability, "share")
    return f"1 in {float(f'{1.0 / probability.value:.2g}'):,.0f}"


def _visits_per_year(states: States, state: FailureState) -> str:
    per_year = state.visits * YEAR_S / states.total_s
    return f"{per_year:,.0f}" if per_year >= 100 else format_quantity(per_year)
