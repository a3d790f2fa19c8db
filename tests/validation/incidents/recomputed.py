"""Read the printed tables and alerts about time, and recompute each cell and clause from the recorded requests.

Only the text is read, so a figure is checked for the variant, subject and period that its labels name. A clause that no
pattern here knows fails the test.
"""

import math
import re
from collections import Counter
from dataclasses import dataclass, field

import pandas as pd
import pytest

import sim
from sim.answer.overview.blocks import Paragraph
from sim.answer.overview.overview import Overview
from sim.answer.tables.incident_table import NO_EPISODE, NO_FAULT, NO_HARM, UNHARMED
from sim.core.grid import TextTable
from tests.raw_tables import window_table

TIME = r"([\d.]+)(?:–([\d.]+))? s"
IN_FLIGHT_S = 2.0
"""An incident can harm what began this long before it."""
CARRIED_OVER = "this includes what was left of the previous incident"
UNITS_S = {"µs": 1e-6, "ms": 1e-3, "s": 1.0}


def number(text: str) -> float:
    return float(text.replace(",", ""))


def mean_and_range(text: str) -> tuple[float, float, float]:
    mean, *ends = map(number, re.findall(r"\d[\d,.]*", text))
    return mean, *(ends or (mean, mean))


def seconds(text: str) -> float:
    value, unit = text.split()
    return number(value) * UNITS_S[unit]


def is_within_chance(count: float, expected: float) -> bool:
    return count <= expected + 4.0 * math.sqrt(expected)


@dataclass
class Checker:
    results: sim.Results
    checks: Counter = field(default_factory=Counter)

    def __post_init__(self) -> None:
        table = self.results.requests()
        limit_s = self.results.models["plain"].sources[0].slo_latency_s or math.inf
        is_ok = table.outcome == "ok"
        self.requests = table.assign(
            failed=~is_ok & (table.outcome != "unfinished"), late=is_ok & (table.latency_s > limit_s)
        )
        self.requests["bad"] = self.requests.failed | self.requests.late | (table.outcome == "unfinished")
        self.warmup_s, self.end_s = self.results.runs[0].warmup_s, self.results.runs[0].end_s

    def of(self, run, from_s: float = 0.0, to_s: float = math.inf) -> pd.DataFrame:
        own = self.requests[(self.requests.variant == run.variant) & (self.requests.replication == run.replication)]
        return own[own.intended_s.between(max(from_s, self.warmup_s), to_s, "left")]

    def variants(self, label: str) -> list[str]:
        return list(self.results.variants) if label == "both" else [label]

    def written_spans(self, run) -> dict[str, tuple[float, float]]:
        outline, spans = self.results.models[run.variant], {}
        random = {fault.name for fault in outline.faults if fault.at_random}
        for episode, from_s, to_s in (one for one in run.faults if one[0] not in random):
            spans[episode.partition(" (")[0]] = from_s, to_s
        return spans | {f"spike of {one.name}": span for one in outline.sources for span in one.spikes}

    def check_all(self) -> Counter:
        blocks = Overview(self.results, self.results.compare(), has_details=True).blocks()
        incidents = [block for block in blocks if block.title.startswith("Incident")]
        starts_s = [self.check_title(block.title) for block in incidents]
        assert bool(incidents) == any(map(self.written_spans, self.results.runs))
        for block, from_s, until_s in zip(incidents, starts_s, [*starts_s[1:], math.inf], strict=False):
            WrittenIncident(self, starts_s[0], from_s, until_s).check(block)
        for block in blocks:
            if block.title.startswith("Each episode"):
                self.check_episodes(block)
            elif block.title == "Over time":
                self.check_time_axis(block)
            elif isinstance(block, Paragraph):
                for line in (line for line in block.lines if line.label == "!"):
                    self.check_alert(line.text, incidents)
        return self.checks

    def check_title(self, title: str) -> float:
        starts_s = []
        for part in title.removeprefix("Incident  ").split("; "):
            found = re.fullmatch(rf"(?:from )?{TIME}(?: until {TIME})? (.+?)(?: \(in (.+)\))?", part)
            from_s, to_s, first_end_s, last_end_s, name, owners = found.groups()
            runs = [run for run in self.results.runs if name in self.written_spans(run)]
            spans = [self.written_spans(run)[name] for run in runs]
            assert {span[0] for span in spans} == {float(from_s)}, title
            assert owners is None or {run.variant for run in runs} == set(owners.split(" and ")), title
            if ends_s := [float(end_s) for end_s in (to_s, first_end_s, last_end_s) if end_s]:
                actual_s = min(span[1] for span in spans), max(span[1] for span in spans)
                assert actual_s == pytest.approx((ends_s[0], ends_s[-1]), abs=0.01), title
            starts_s.append(float(from_s))
            self.checks["titles"] += 1
        return min(starts_s)

    def check_episodes(self, block: TextTable | Paragraph) -> None:
        starts = Counter((run.variant, run.replication, one[1]) for run in self.results.runs for one in run.faults)
        assert ("independently" in block.title) == (
            len({one[0] for run in self.results.runs for one in run.faults}) > 1 and max(starts.values()) == 1
        )
        for _, owners, *counts, text in block.rows if isinstance(block, TextTable) else ():
            for variant in self.variants(owners) if text != NO_EPISODE else ():
                runs = self.results.of(variant)
                episodes = sum(_count_merged(run.faults, self.warmup_s, self.end_s) for run in runs)
                assert int(text.split()[0]) == episodes
                if block.headers[2] == "incident_failed" and not self.has_usual_failures:
                    failed = sum(self.of(run).failed.sum() for run in runs)
                    assert mean_and_range(counts[0])[0] == pytest.approx(failed / episodes, rel=0.05, abs=0.5)
                self.checks["episodes"] += 1

    @property
    def has_usual_failures(self) -> bool:
        return "fail" in self.results.scenario.forms["plain"].services["api"].given

    def check_time_axis(self, table: TextTable) -> None:
        spans_s = [tuple(map(float, re.fullmatch(TIME, header).groups())) for header in table.headers[2:]]
        assert [to_s for _, to_s in spans_s[:-1]] == [from_s for from_s, _ in spans_s[1:]]
        assert (spans_s[0][0], spans_s[-1][1]) == (self.warmup_s, self.end_s)
        label = ""
        for name, owners, *cells in table.rows:
            label = name or label
            for variant in self.variants(owners) if re.fullmatch("users (errors.*|late_share)", label) else ():
                runs = self.results.of(variant)
                has_unfinished = any(run.scope("source", "users").cohort.unfinished for run in runs)
                assert label == "users late_share" or "unfinished" in label or not has_unfinished
                for cell, span_s in zip(cells, spans_s, strict=True) if not has_unfinished else ():
                    share = pd.concat([self.of(run, *span_s) for run in runs])[
                        "late" if "late" in label else "failed"
                    ].mean()
                    assert 100 * share == pytest.approx(number(cell.strip("<>% ")), rel=0.06, abs=0.3), (label, span_s)
                    self.checks["parts of the time"] += 1

    def check_alert(self, alert: str, incidents: list) -> None:
        if "recover" not in alert:
            return
        assert incidents or any(run.faults for run in self.results.runs), "nothing happened from which to recover"
        if found := re.match(r"(\w+): (?:In (\d) of \d runs it|It) does not recover.* from ([\d.]+) s on", alert):
            for variant in self.variants(found[1]):
                last = [self.of(run, self.end_s - 5.0).bad.mean() for run in self.results.of(variant)]
                assert sum(not share < 0.1 for share in last) == int(found[2] or len(last)), alert
                self.checks["alerts"] += 1


def _count_merged(faults, from_s: float, to_s: float) -> int:
    count, busy_until_s = 0, -math.inf
    for _, start_s, end_s in sorted(
        (one for one in faults if one[2] > from_s and one[1] < to_s), key=lambda one: one[1]
    ):
        count, busy_until_s = count + (start_s > busy_until_s), max(busy_until_s, end_s)
    return count


@dataclass
class WrittenIncident:
    checker: Checker
    first_incident_s: float
    from_s: float
    until_s: float

    def usual(self, run, column: str) -> float:
        return self.checker.of(run, 0.0, self.first_incident_s - 1.0)[column].mean()

    def window(self, run) -> pd.DataFrame:
        return self.checker.of(run, self.from_s - IN_FLIGHT_S, self.until_s - IN_FLIGHT_S)

    def check(self, block: TextTable | Paragraph) -> None:
        if isinstance(block, Paragraph):
            assert [line.text for line in block.lines] == [NO_HARM]
            for run in self.checker.results.runs:
                self.assert_only_usual(run, self.window(run))
            return
        subject = ""
        for label, owners, *counts, text in block.rows:
            subject = label or subject
            for variant in self.checker.variants(owners):
                runs = self.checker.results.of(variant)
                assert (text == NO_FAULT) == (not self.checker.written_spans(runs[0]))
                clauses = [] if text in ("", NO_FAULT, UNHARMED) else re.split(r";\s", text)
                if subject == "users" and text != NO_FAULT:
                    columns = [header.removeprefix("incident_") for header in block.headers[2:-1]]
                    for column, cell in zip(columns, counts, strict=True):
                        self.check_count(runs, column, cell)
                    self.check_flow_clauses(runs, clauses)
                elif subject == "mq.jobs":
                    self.check_queue_clauses(runs, clauses)

    def check_count(self, runs, column: str, cell: str) -> None:
        if column == "unfinished":
            counts, tolerance = [run.scope("source", "users").cohort.unfinished for run in runs], 0.0
        else:
            counts = [self.window(run)[column].sum() - self.usual(run, column) * len(self.window(run)) for run in runs]
            # The usual share is estimated from few requests, and here it is subtracted from all later ones.
            quiet = self.checker.of(runs[0], 0.0, self.first_incident_s - 1.0)
            share = max(self.usual(run, column) for run in runs)
            tolerance = 4.0 * len(self.window(runs[0])) * math.sqrt(share / len(quiet))
        expected = sum(counts) / len(counts), min(counts), max(counts)
        assert mean_and_range(cell) == pytest.approx(expected, abs=tolerance + 0.51, rel=0.01), (column, cell)
        self.checker.checks["exact counts" if not tolerance else "counts"] += 1

    def assert_only_usual(self, run, requests: pd.DataFrame, allowance: float = 0.0) -> None:
        """Allow for the error of the usual share, and for a few strays."""
        quiet = self.checker.of(run, 0.0, self.first_incident_s - 1.0)
        highest = (quiet.bad.sum() + 3.0 * math.sqrt(quiet.bad.sum()) + 3.0) / len(quiet)
        assert is_within_chance(requests.bad.sum() - allowance, highest * len(requests))
        self.checker.checks["quiet times"] += 1

    def is_failing(self, run, from_s: float, to_s: float) -> bool:
        requests = self.checker.of(run, from_s, to_s)
        has_unfinished = to_s >= self.checker.end_s and run.scope("source", "users").cohort.unfinished
        return bool(has_unfinished or requests.bad.sum() > self.usual(run, "bad") * len(requests))

    def check_flow_clauses(self, runs, clauses: list[str]) -> None:
        if not any(clause.startswith("harm") for clause in clauses):
            for run in runs:
                self.assert_only_usual(run, self.window(run))
        for clause in clauses:
            if clause.startswith("harm"):
                self.check_harm_clause(runs, clause)
            elif found := re.fullmatch(r"([\d,]+) more count as usual", clause):
                most = sum(self.usual(run, "bad") * len(self.window(run)) for run in runs) / len(runs)
                assert 0.0 < number(found[1]) <= 1.2 * most + 1.0, clause
            elif clause.startswith(CARRIED_OVER):
                assert any(self.is_failing(run, self.from_s - 5.0, self.from_s) for run in runs)
            elif found := re.fullmatch(rf"(?:(\d) of \d runs had )?not recovered at {TIME}", clause):
                at_s = float(found[2])
                assert at_s == min(self.until_s, self.checker.end_s)
                assert sum(self.is_failing(run, at_s - 10.0, at_s) for run in runs) >= int(found[1] or len(runs)), (
                    clause
                )
                self.checker.checks["open ends"] += 1
            else:
                found = re.fullmatch(rf"mean latency (.+) in {TIME}, against (.+) before", clause)
                assert found, f"no check reads {clause!r}"
                spans_s = (float(found[2]), float(found[3])), (0.0, self.first_incident_s)
                for text, span_s in zip((found[1], found[4]), spans_s, strict=True):
                    served = pd.concat([self.checker.of(run, *span_s) for run in runs]).query("outcome == 'ok'")
                    assert seconds(text) == pytest.approx(served.latency_s.mean(), rel=0.06), clause
                    self.checker.checks["latencies"] += 1

    def check_harm_clause(self, runs, clause: str) -> None:
        course = rf"(?:, 90 % of it by {TIME}|, with a lull in {TIME}|, with lulls)?"
        found = re.fullmatch(rf"harm (from |at )?{TIME}(?: until {TIME})?(?: in \d of \d runs)?{course}", clause)
        word, from_s, to_s, first_end_s, last_end_s, bulk_s, _, *lull_s = found.groups()
        end_s = last_end_s or first_end_s or (math.inf if word == "from " else to_s or from_s)
        self.check_harm(runs, float(from_s), float(end_s), float(bulk_s or math.nan))
        for run in runs if lull_s[0] else ():
            self.assert_only_usual(run, self.checker.of(run, *map(float, lull_s)))

    def check_harm(self, runs, from_s: float, to_s: float, bulk_s: float) -> None:
        assert any(self.is_failing(run, from_s - IN_FLIGHT_S, from_s + 1.0) for run in runs) or to_s == math.inf
        assert to_s == math.inf or any(self.is_failing(run, to_s - IN_FLIGHT_S, to_s) for run in runs)
        for run in runs:
            requests = self.window(run)
            total = requests.bad.sum()
            self.assert_only_usual(
                run, requests[~requests.intended_s.between(from_s - IN_FLIGHT_S, to_s)], 0.05 * total
            )
            if not math.isnan(bulk_s):
                self.assert_only_usual(run, requests[requests.intended_s >= bulk_s], 0.1 * total)
        self.checker.checks["times of harm"] += 1

    def check_queue_clauses(self, runs, clauses: list[str]) -> None:
        series = window_table(self.checker.results).query("kind == 'queue' and name == 'mq.jobs'")
        series = series[(series.variant == runs[0].variant) & (series.window_start_s >= self.from_s)]
        peaks = series.groupby("replication").in_system.max()
        for clause in clauses:
            if found := re.fullmatch(r"backlog peaks at (.+) messages", clause):
                assert mean_and_range(found[1]) == pytest.approx((peaks.mean(), peaks.min(), peaks.max()), abs=0.51)
            elif found := re.fullmatch(rf"drained at {TIME}( in \d of \d runs)?", clause):
                first_s, last_s = float(found[1]), float(found[2] or found[1])
                assert (series[series.window_start_s == first_s - 5.0].in_system > 5.0).all()
                assert series[series.window_start_s == last_s].in_system.min() < 0.2 * peaks.min()
            else:
                found = re.fullmatch(rf"(?:(\d) of \d runs had )?not drained at {TIME}", clause)
                left = series[series.window_start_s == float(found[2]) - 2.0].in_system
                assert (left > 5.0).sum() >= int(found[1] or len(runs)), clause
            self.checker.checks["backlogs"] += 1
