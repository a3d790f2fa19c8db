"""The result of `sim.verify`, with its sentences and its table."""

import math
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, Literal

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.numbers import format_quantity
from sim.core.overrides import to_option
from sim.core.shell import quote_argument
from sim.experiment.display import _PrintsAnswer

if TYPE_CHECKING:
    import pandas as pd

COVERAGE = 0.9
"""The share of figures that ranges are meant to hold."""
WIDE = 10.0


@dataclass(frozen=True)
class VerifiedFigure:
    """A measured figure with its forecast and range: a `time` in seconds, a `rate` per second, or a `share` of 1."""

    source: str
    load: str
    name: str
    kind: Literal["time", "rate", "share"]
    measured: float
    forecast: float
    low: float
    high: float

    @property
    def held(self) -> bool:
        """Whether the measured value is within the range."""
        return bool(self.low <= self.measured <= self.high)


@dataclass(frozen=True, repr=False)
class Verification(_PrintsAnswer):
    """A scenario's forecast beside later measurements."""

    figures: tuple[VerifiedFigure, ...]
    refit: Mapping[str, str]
    """The scenario values that would explain the misses best, as `--set` takes them."""
    notes: tuple[str, ...] = ()

    @property
    def holds(self) -> bool:
        """Whether every throughput and share of errors is within its range, and 9 in 10 of the times are."""
        times = [figure.held for figure in self.figures if figure.kind == "time"]
        others = (figure.held for figure in self.figures if figure.kind != "time")
        return all(others) and sum(times) >= COVERAGE * len(times)

    @property
    def sentences(self) -> list[str]:
        """The verdict, the values to refit, and notes."""
        held = sum(figure.held for figure in self.figures)
        verdict = "The forecast holds" if self.holds else "The forecast does not hold"
        widths = [figure.high > WIDE * figure.low for figure in self.figures if figure.kind != "share"]
        if self.holds and 2 * sum(widths) > len(widths):
            verdict = "The forecast holds, but its ranges are too wide to confirm much"
        found = [f"{verdict}: {held} of {len(self.figures)} figures are within their ranges."]
        if wide := sum(widths):
            found.append(f"Ranges that span more than a factor of {WIDE:g}, and so confirm little: {wide}.")
        if self.refit:
            changes = (to_option(f"{key}={value}") for key, value in self.refit.items())
            settings = " ".join(f"--set {quote_argument(change)}" for change in changes)
            found.append(
                f"Refit {next(iter(self.refit))}. The measurements suggest {settings}; dsim fit writes a new scenario."
            )
        elif held < len(self.figures):
            found.append(
                "No CPU time, waiting time or unknown explains the misses. Check limits, "
                "errors and the mix of endpoints."
            )
        return [*found, *self.notes]

    def table(self) -> TextTable:
        """Return the table that the terminal and notebooks show."""

        def span(figure: VerifiedFigure) -> str:
            low, high = (format_quantity(end, figure.kind) for end in (figure.low, figure.high))
            return f"{low} or more" if math.isinf(figure.high) else f"{low} to {high}"

        return TextTable.of(
            "",
            self.figures,
            {
                "load": lambda figure: figure.load,
                "figure": lambda figure: figure.name,
                "measured": lambda figure: format_quantity(figure.measured, figure.kind),
                "forecast": lambda figure: format_quantity(figure.forecast, figure.kind),
                "range": span,
                "held": lambda figure: "yes" if figure.held else "NO",
            },
            names=2,
        )

    def to_json(self) -> dict[str, Any]:
        """Return plain data, with None for an infinite value."""
        rows = [asdict(figure) | {"held": figure.held} for figure in self.figures]
        rows = [{key: None if value == math.inf else value for key, value in row.items()} for row in rows]
        return {"holds": self.holds, "figures": rows, "refit": dict(self.refit), "notes": list(self.notes)}

    def summary(self) -> "pd.DataFrame":
        """Return a table with one row for each figure."""
        import pandas as pd

        return pd.DataFrame(self.to_json()["figures"])

    def _repr_html_(self) -> str:
        return "".join(map(html_paragraph, self.sentences)) + to_html(self.table())
