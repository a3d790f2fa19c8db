"""The blocks that a `Comparison` shows by itself, when it is printed or displayed in a notebook."""

from sim.answer.findings.unknowns import comparison_lines
from sim.answer.overview.blocks import Block, Line, Paragraph, labelled
from sim.answer.overview.headline import baseline_heading, ranked_verdicts, verdict_lines
from sim.answer.overview.overview import Overview
from sim.answer.overview.remarks import verdict_remarks
from sim.answer.tables.breakdowns import verdict_breakdowns
from sim.experiment import Results
from sim.experiment.verdicts.comparison import Comparison
from sim.ui.report.tables.scorecard import scorecard_grid


def whole_overview(comparison: Comparison) -> Overview | None:
    """Return the overview of a comparison of whole runs; None for that of a selection, or one without its runs."""
    source = comparison._paths
    if source and not comparison.part and isinstance(source.results, Results):
        return Overview(source.results, comparison)
    return None


def comparison_blocks(comparison: Comparison) -> list[Block]:
    """Return the output of `dsim compare`; for a selection, the verdicts with the cells that differ."""
    if overview := whole_overview(comparison):
        return overview.blocks()
    source = comparison._paths
    unknowns = [Line(label, text) for label, text in comparison_lines(comparison)]
    notes = labelled("", verdict_remarks(comparison))
    breakdowns = verdict_breakdowns(source.results, comparison) if source and comparison.replications > 1 else {}
    return [
        *([Paragraph(unknowns)] if unknowns else []),
        Paragraph(verdict_lines(comparison), baseline_heading(comparison, with_runs=True)),
        *([Paragraph(notes)] if notes else []),
        *scorecard_grid(comparison),
        *(grid for name, _ in ranked_verdicts(comparison) for grid in breakdowns.get(name, ())),
    ]
