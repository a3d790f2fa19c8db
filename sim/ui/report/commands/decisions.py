"""Tables, plots and JSON for the results of `dsim advise` and `dsim rank`."""

import math
from typing import TYPE_CHECKING, Any

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.numbers import format_number, format_percentage
from sim.search.decisions.advice import Advice, JudgedDesign
from sim.search.decisions.ranking import Ranking

if TYPE_CHECKING:
    from sim.ui.report.style import Picture

MAX_ROWS = 12
PLOTTED_EXCESS = (0.01, 100.0)


def advice_grid(advice: Advice) -> TextTable:
    """Return a table with one row per variable, and a column for the file, the best design and the runner-up."""
    second = "runner-up" if advice.best else "best so far"
    shown = {"file": advice.current, "best": advice.best, second: advice.runner_up}
    designs = {name: design for name, design in shown.items() if design is not None}
    rows = [
        [variable.key, *(d.changes.get(variable.key, variable.current or "default") for d in designs.values())]
        for variable in advice.variables
    ]
    rows.append([advice.cost_unit, *(format_number(advice.cost_of(design)) for design in designs.values())])
    rows.append(["claim's allowance used", *(format_percentage(design.excess) for design in designs.values())])
    return TextTable("", ["", *designs], rows, lines=[len(advice.variables) - 1])


def advice_html(advice: Advice) -> str:
    return html_paragraph(advice.sentences) + to_html(advice_grid(advice))


def advice_document(advice: Advice) -> dict[str, Any]:
    """Return the result as plain data for `--json`."""

    def described(design: JudgedDesign | None) -> dict[str, Any] | None:
        if design is None:
            return None
        facts = {"changes": dict(design.changes), "cost": advice.cost_of(design), "status": design.status}
        return facts | {"confirmation": design.confirmation and design.confirmation.to_json_data()}

    return {
        "scenario": advice.scenario.name,
        "claim": advice.claim,
        "answer": advice.sentences,
        "cost_unit": advice.cost_unit,
        **{name: described(getattr(advice, name)) for name in ("current", "best", "runner_up", "most_plausible")},
        "holds_across_unknowns": advice.holds_across_unknowns,
        "is_complete": advice.is_complete,
        "runs": advice.runs,
        "designs": advice.design_rows(),
    }


def plot_advice(advice: Advice) -> Picture:
    """Plot the share of the claim's allowance that each design used, against its cost."""
    from sim.ui.report import style

    @style.styled
    def draw() -> Picture:
        figure, (axes,) = style.make_panels(1, columns=1, height_in=3.4)

        def point(design: JudgedDesign) -> tuple[float, float]:
            return advice.cost_of(design), min(max(design.excess, PLOTTED_EXCESS[0]), PLOTTED_EXCESS[1])

        colours = {"passes": style.GREEN, "undecided": style.GREY, "fails": style.VERMILLION, "rejected": style.PURPLE}
        handles = [
            axes.scatter(*zip(*points, strict=True), color=colour, marker=marker, label=status)
            for (status, colour), marker in zip(colours.items(), "o.xs", strict=True)
            if (points := [point(design) for design in advice.designs if design.status == status])
        ]
        for name, design, shift in (("file", advice.current, 9), ("best", advice.best, -16)):
            if design is not None and math.isfinite(advice.cost_of(design)):
                axes.scatter(*point(design), s=130, facecolor="none", edgecolor=style.BLACK)
                style.annotate_point(axes, name, point(design), (0, shift), ha="center")
        axes.axhline(1.0, color=style.GREY, linewidth=1.0)
        axes.set(yscale="log", ylim=(PLOTTED_EXCESS[0] / 3, PLOTTED_EXCESS[1] * 3), ylabel="claim's allowance used")
        axes.set_yticks([0.01, 0.1, 1.0, 10.0, 100.0], ["≤ 1 %", "10 %", "limit", "10 ×", "≥ 100 ×"])
        axes.set_xlabel(f"cost ({advice.cost_unit})")
        cheapest = f"{format_number(advice.cost_of(advice.best))} {advice.cost_unit}" if advice.best else ""
        title = f"{advice.claim} holds from {cheapest}" if cheapest else f"No design is confirmed for {advice.claim}"
        style.draw_legend(figure, title, handles)
        return figure

    return draw()


def ranking_grids(ranking: Ranking) -> list[TextTable]:
    """Return the table of the numbers' effects, and that of the unknowns if there are any."""
    numbers = TextTable.of(
        "",
        ranking.effects,
        {
            "number": lambda effect: effect.key,
            "measured from → to": lambda effect: f"{effect.low} → {effect.high}",
            f"{ranking.metric} per 10 % more (95 % interval)": lambda effect: ranking.change_text(effect.change),
        },
        names=2,
        most=MAX_ROWS,
        more="with smaller effects; --json has all",
    )
    unknowns = TextTable.of(
        "",
        ranking.unknowns,
        {
            "unknown": lambda effect: effect.key,
            "optimistic → pessimistic": lambda effect: f"{effect.low} → {effect.high}",
            f"change of {ranking.metric}": lambda effect: ranking.change_text(effect.change),
        },
        names=2,
        most=MAX_ROWS,
    )
    return [grid for grid in (numbers, unknowns) if grid.rows]


def ranking_html(ranking: Ranking) -> str:
    return html_paragraph(ranking.sentences) + "".join(map(to_html, ranking_grids(ranking)))


def ranking_document(ranking: Ranking) -> dict[str, Any]:
    """Return the result as plain data for `--json`."""
    facts = {"scenario": ranking.scenario, "metric": ranking.metric, "value": ranking.value.value}
    return facts | {"answer": ranking.sentences, "runs": ranking.runs, "effects": ranking.effect_rows()}


def plot_ranking(ranking: Ranking) -> Picture:
    """Plot each finite effect as a bar with its interval. Bars whose interval contains 0 are grey."""
    from sim.ui.report import style

    effects = [effect for effect in ranking.effects if math.isfinite(effect.change.value)][:MAX_ROWS][::-1]
    unit = ranking.measure.unit_of([max((effect.size for effect in effects), default=0.0)])

    @style.styled
    def draw() -> Picture:
        figure, (axes,) = style.make_panels(1, columns=1, height_in=1.2 + 0.28 * len(effects))
        axes.barh(
            [effect.key for effect in effects],
            [effect.change.value / unit.scale for effect in effects],
            xerr=[effect.change.half_width / unit.scale for effect in effects],
            color=[style.BLUE if effect.is_significant else style.GREY for effect in effects],
        )
        axes.axvline(0.0, color=style.BLACK, linewidth=1.0)
        axes.set_xlabel(f"change of {ranking.metric} per 10 % more" + (f", in {unit.symbol}" if unit.symbol else ""))
        style.draw_legend(figure, ranking.sentences[0].partition(", which is")[0], [])
        return figure

    return draw()
