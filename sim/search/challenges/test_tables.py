"""The tables of `dsim run` for a failed test of a challenge."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from sim.answer import Overview
from sim.answer.overview.blocks import as_table
from sim.answer.tables.breakdown_tables import rows_table
from sim.answer.tables.breakdowns import MOST_ROWS, NEGLIGIBLE
from sim.core.errors import DsimError
from sim.core.grid import TextTable
from sim.core.names import RegionalUsers
from sim.experiment.results import Results
from sim.experiment.selection.breakdown.cohorts import PERCENTILE
from sim.experiment.selection.selection import Selection
from sim.model.reporting.claims import Claim


def failure_tables(overview: Overview, failed: Sequence[Claim]) -> tuple[TextTable, ...]:
    """Return the tables of the default output, and the breakdown of a failed percentile. Nothing is simulated again."""
    return (*map(as_table, overview.evidence_blocks()), *_percentile_breakdowns(overview.results, failed))


def _selection_of(results: Results, subject: str) -> Selection:
    """Return the traffic class, the flow or the regional users that a claim names."""
    source, region = RegionalUsers.parse(subject)
    is_regional = region and source in results.sources
    return results.select(flow=source, region=region) if is_regional else results.select(flow=subject)


def _percentile_breakdowns(results: Results, failed: Sequence[Claim]) -> Iterator[TextTable]:
    """Yield the breakdown at the percentile of the first failed claim about one, which the mean may not explain."""
    for claim in [claim for claim in failed if PERCENTILE.fullmatch(claim.metric)][:1]:
        with suppress(DsimError):
            selection = _selection_of(results, claim.source) if claim.source else results.select()
            breakdown = selection.breakdown(claim.metric, replay=False)
            for subject in breakdown._subjects:
                for rows in (subject.times(breakdown._cohort), subject.failures()):
                    if rows.labels:
                        table = rows_table(subject, rows, most=MOST_ROWS, negligible=NEGLIGIBLE)
                        yield replace(table, title="", headers=[table.headers[0], table.title])
