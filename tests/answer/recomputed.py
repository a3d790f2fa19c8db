"""Recompute the figures of summaries and pictures from recorded requests. Each check yields what it has compared."""

import math
import re
from collections import Counter
from collections.abc import Iterator
from io import StringIO

import numpy as np
import pandas as pd
import pytest
from rich.console import Console

from sim.answer import Overview
from sim.answer.findings.remarks import Remarks
from sim.answer.judgements.outcome import figures_sentence
from sim.answer.tables.figures import estimate_text
from sim.engine.observed.clients import CONNECTED
from sim.experiment import Results
from sim.experiment.selection.window_curves import POINTS
from sim.ui.report.commands.comparison import print_comparison
from sim.ui.report.commands.summary import print_summary
from sim.ui.report.finding.selection import PicturePlan
from sim.ui.report.terminal.faults import has_random_faults

NUMBER = r"\d[\d,]*(?:\.\d+)?"
SCALES = {"%": 0.01, "s": 1.0, "ms": 1e-3, "µs": 1e-6, None: 1.0}
FALSE_PRECISION = re.compile(
    r"(?<![\d.±])\d+\.0+ (?:\w+ )?(?:requests|messages|effects|writes|violations)"
    r"|(?<![\w.,±–-])(?<!to )1 (?:\w+ )?(?:requests|messages|effects|writes|violations)|99\.\d+ % utilization"
)


def long_lived(results: Results) -> set[str]:
    return {line.subject for run in results.runs for line in run.logged(CONNECTED)}


def recorded_requests(results: Results) -> pd.DataFrame:
    """Return all requests, with their end and whether they succeeded in time. Unfinished ones come from counters."""
    unfinished = [
        {
            "variant": run.variant,
            "replication": run.replication,
            "source": one.name,
            "intended_s": run.end_s,
            "warmup": False,
            "endpoint": "",
        }
        for run in results.runs
        for one in run.scopes
        for _ in range(one.cohort.unfinished if one.kind == "source" else 0)
    ]
    table = (
        pd.concat([results.requests(), pd.DataFrame(unfinished)], ignore_index=True)
        if unfinished
        else results.requests()
    )
    table["end_s"] = table.intended_s + table.latency_s
    table["ok"] = table["good"] = table.outcome == "ok"
    table["scheduled"], table["long_lived"] = False, table.source.isin(long_lived(results))
    for variant, model in results.models.items():
        table.loc[(table.variant == variant) & table.source.isin(model.scheduled), "scheduled"] = True
        for source in (source for source in model.sources if source.slo_latency_s):
            is_own = (table.variant == variant) & (table.source == source.name)
            table.loc[is_own & (table.latency_s > source.slo_latency_s), "good"] = False
    return table


def assert_prints(text: str, value: float, rel: float = 0.0) -> None:
    """Assert that the first figure of a text is `value`, within its last digit, or is a true bound of it."""
    match = re.search(rf"([<>] )?({NUMBER})(?: ±{NUMBER})?(?: (%|s|ms|µs)(?!\w))?", text)
    assert match, text
    printed, digit = float(match[2].replace(",", "")), 10.0 ** -len(match[2].partition(".")[2])
    value /= SCALES[match[3]]
    if match[1]:
        assert value >= printed if match[1] == "> " else value <= printed, (text, value)
    else:
        assert abs(printed - value) <= 0.501 * digit + rel * value, (text, value)


def within(table: pd.DataFrame, column: str, window_s: tuple[float, float] | None) -> pd.DataFrame:
    assert window_s
    return table[table[column].between(*window_s)]


def is_fully_recorded(results: Results, variant: str) -> bool:
    """Return False if the figures count requests that were never sent, or the runs differ in length."""
    return not any(run.stopped or any(round(one.unasked) for one in run.scopes) for run in results.of(variant))


def percentile_s(table: pd.DataFrame, q: float) -> float:
    return float(np.quantile(table.latency_s.where(table.ok, math.inf), q, method="inverted_cdf"))


def check_traffic(results: Results, table: pd.DataFrame) -> Iterator[str]:
    """Check the first table's cells of each traffic class of a single variant, and the figures of all its traffic."""
    (variant,), first = results.variants, results.runs[0]
    measured = within(table, "intended_s", (first.warmup_s, first.end_s))
    requests = measured[~measured.long_lived]
    for row in Overview(results, has_details=True).flow_rows.rows:
        own, text = requests[(requests.source == row.flow) & ~requests.scheduled], row.texts[variant]
        if own.empty or not re.search(NUMBER, text):
            continue
        if match := re.fullmatch(r"p(\d\d)(_ok)?", row.label):
            timed = own[own.ok] if match[2] else own
            assert_prints(text, percentile_s(timed, int(match[1]) / 100), rel=0.002)  # the width of a histogram's bin
            yield "percentile"
        elif row.label.startswith("errors"):
            assert_prints(text, 1.0 - own.ok.mean())
            yield "errors"
        elif row.label == "late_share":
            assert_prints(text, (own.ok & ~own.good).mean())
            yield "late"
    if len(measured):
        total = results._measured(variant)
        # If all clients are long-lived, the availability is the share of those that are connected.
        expected = requests.good.mean() if len(requests) else 1.0 - total["disconnected_share"].value
        has_budget = "in the long run" in (text := figures_sentence(results, variant))
        assert_prints(estimate_text(total["availability"], "share") if has_budget else text, expected)
        yield "availability"


def check_collapse(summary: Remarks, table: pd.DataFrame) -> Iterator[str]:
    if (stuck := summary.stuck) and stuck.window_s:
        own = table[table.replication.isin(stuck.replications) & ((table.source == stuck.source) | (not stuck.source))]
        good = within(own, "end_s", stuck.window_s).good
        assert stuck.good_share == pytest.approx(good.sum() / max(len(good), 1), abs=1e-3)
        window_s = stuck.window_s
        if stuck._worst_class:
            window_s = stuck._worst_class.aftermath.window_s
            good = within(own[own.source == stuck._worst_class.name], "end_s", window_s).good
        start, outcome = stuck.aftermath_text.split(" on ", 1)
        assert_prints(start, window_s[0])
        assert_prints(outcome.replace("no request", "0.0000 %"), good.sum() / max(len(good), 1))
        yield "collapse"


def printed_text(results: Results) -> str:
    """Return what `dsim compare` prints, or `dsim run` for one variant, without reruns and line wrapping."""
    console = Console(file=(file := StringIO()), width=1000)
    if len(results.variants) > 1:
        print_comparison(results, results.compare(), console)
    else:
        print_summary(results, console)
    return file.getvalue()


def check_wording(results: Results) -> Iterator[str]:
    text = printed_text(results)
    assert not FALSE_PRECISION.findall(text), text
    for block in text.replace("– (", "").split("\n\n"):
        assert "–:" in block or not re.search(r" –(?!\S)", block), block
    if len(results.variants) == 1:
        without_events = re.sub(r"(?s)Events in run \d+\n.*?(\n\n|$)", "", text)  # each wave of a rollout has the same
        clauses = Counter(clause.strip().lower() for clause in re.split(r"[;.:] |\s{2,}", without_events))
        figures = [clause for clause in clauses if re.match(r"\d\S* (% of |[a-z]{4,} )", clause)]
        assert not [one for one in figures if sum(n for other, n in clauses.items() if other.startswith(one)) > 1], text
    yield "wording"


def check_timeline(results: Results, plan: PicturePlan, table: pd.DataFrame) -> Iterator[str]:
    """Each painted share is that of the requests which began in its windows; no failure is painted without one."""
    for group, row in zip(plan.rows, plan.timeline.rows, strict=True) if plan.timeline else ():
        runs = group.runs[:1] if has_random_faults(results) else group.runs
        own = table[(table.variant == group.variant) & (table.source == plan.source)]
        own = own[own.replication.isin([run.replication for run in runs]) & (own.intended_s <= runs[0].end_s)]
        if any(run.scope("source", plan.source).cohort.unfinished or run.logged(CONNECTED) for run in runs):
            continue  # their times are not recorded, or the share is that of connected clients
        assert not (np.isinf(row.layers).any() and own.ok.all())
        if plan.timeline and plan.timeline.unit == "share" and not any(run.stopped for run in runs):
            starts_s, own = runs[0].windows.start_s, own[~own.warmup]
            step = math.ceil(len(starts_s) / POINTS)
            own = own.assign(point=(starts_s.searchsorted(own.intended_s, "right") - 1) // step)
            shares = own.assign(failed=~own.ok, late=own.ok ^ own.good).groupby("point")[["failed", "late"]].mean()
            expected = shares.reindex((starts_s.searchsorted(row.at_s[:-1], "right") - 1) // step).to_numpy().T
            has_ties = own.intended_s.round(6).isin(starts_s).any()  # a request on an edge may count on either side
            slack = min(len(runs) / own.groupby("point").size().min(), 0.05) if has_ties else 1e-6
            is_known = ~np.isnan(expected)
            assert row.layers[:2, :-1][is_known] == pytest.approx(expected[is_known], abs=slack)
            yield "timeline"


def check_bars(results: Results, plan: PicturePlan, table: pd.DataFrame) -> Iterator[str]:
    """The bars are those of the requests."""
    for indicator in (one for one in plan.indicators if one.source and not one.endpoint):
        for variant, estimate in indicator.values.items():
            if not math.isfinite(estimate.value) or not is_fully_recorded(results, variant):
                continue
            own = table[(table.variant == variant) & (table.source == indicator.source) & ~table.warmup]
            own = own[own.intended_s <= results.of(variant)[0].end_s]
            if column := {"availability": "good", "answered_share": "ok"}.get(indicator.metric):
                hits = own[column] == (indicator.better == "more")
                assert estimate.value == pytest.approx(hits.mean()) or indicator.source in long_lived(results)
                yield "bar"
            elif match := re.fullmatch(r"latency_p(\d+)_s", indicator.metric):
                assert estimate.value == pytest.approx(percentile_s(own, float(f"0.{match[1]}")), rel=0.002, abs=1e-6)
                yield "bar"
