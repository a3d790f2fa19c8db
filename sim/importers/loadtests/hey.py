"""Read the summary of hey, and its requests with `-o csv`.

Source: `requester/report.go` and `print.go` at commit 8985827. `Requests/sec` includes requests without a response,
while latencies, status codes and the CSV omit them. Only the first million responses are kept, but `Average` divides
the time of all responses by the number kept. Each worker waits for its response (`runWorker` in `requester.go`), and
with `-q` also for the next tick of its timer. Checked against hey 0.1.4 and the records of a test server.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.requests import MIN_REQUESTS, LoadTestRequests, cut_into_stages
from sim.importers.loadtests.rows import DroppedRows, NoRowsError, Text, read_runs, with_notes
from sim.importers.loadtests.stage import QUANTILES, Stage, drop_latencies_if_many_failed, think_time_s
from sim.importers.loadtests.table import find_header, read_batches

MAX_KEPT = 1_000_000
_ROUNDING_S = 0.00015
"""The largest error of a difference between a start and an end, since the CSV has four decimals."""
_START = re.compile(r"Summary:\s+Total:\s+(\S+) secs")
_WORKERS_OPTION = re.compile(r"\bhey\b.*\s-c[ =]+(\d+)")


def is_summary(head: str) -> bool:
    return bool(_START.search(head))


def is_csv(head: str) -> bool:
    return find_header(head, _is_header) is not None


def _is_header(keys: Sequence[str]) -> bool:
    return {"response_time", "dns_dialup", "status_code", "offset"} <= set(keys)


def read_csv(text: Text, source: str) -> list[Stage]:
    """Return the periods of steady load in the output of `hey -o csv`."""
    dropped = DroppedRows()
    start_s, latency_s, code = _read_columns(text, dropped)
    requests = LoadTestRequests(start_s, latency_s, (code >= 200) & (code < 400))
    runs = _split_runs(start_s, start_s + latency_s)
    dropped["in very short runs"] += len(start_s) - sum(map(len, runs))
    stages = [
        stage
        for number, rows in enumerate(runs, 1)
        for stage in _run_stages(requests.select_rows(rows), f"{source}, run {number}" if len(runs) > 1 else source)
    ]
    notes = [f"hey omits timeouts and connection errors from {source}; only its summary counts them."]
    if MAX_KEPT in map(len, runs):
        notes.append(f"hey keeps only {MAX_KEPT:,} responses, so {source} may lack the end of the test.")
    return dropped.report(with_notes(mark_rate_limited(stages, (code == 429).sum()), *notes), source)


def _read_columns(text: Text, dropped: DroppedRows) -> np.ndarray:
    """Return the start, the latency and the status code of each response, with shape (3, rows)."""
    keys, tables = ("offset", "response_time", "status_code"), read_batches(text, _is_header, dropped)
    try:
        return np.hstack([[table.numeric_column(key, is_required=True) for key in keys] for table in tables])
    except NoRowsError:
        raise DsimError(
            "has no responses; hey omits timeouts and connection errors from its CSV, so run it without -o csv to "
            "see them"
        ) from None


def _split_runs(start_s: np.ndarray, end_s: np.ndarray) -> list[np.ndarray]:
    """Return the rows of each run in a file. Rows are in order of completion, and each run's clock starts at 0."""
    rows = np.arange(len(end_s))
    restarts = (end_s[1:] < 0.5 * end_s[:-1] - 0.05) & (start_s[1:] < start_s[:-1])
    runs = np.split(rows, np.flatnonzero(restarts) + 1)
    runs = [run for run in runs if len(run) >= MIN_REQUESTS and end_s[run[0]] < end_s[run[-1]]]
    return runs if sum(map(len, runs)) > 0.9 * len(rows) else [rows]  # Else the rows are in some other order.


def _run_stages(requests: LoadTestRequests, source: str) -> list[Stage]:
    """Return the stages of one run. It is closed-loop, unless a rate limit spaced all its requests evenly."""
    start_s = np.sort(requests.start_s)
    gaps_s = np.diff(start_s)
    if not len(gaps_s) or gaps_s.std() < 0.05 * gaps_s.mean():
        return cut_into_stages(requests, source)
    if stages := _rate_limited_stages(requests, start_s, source):
        return stages
    ended = np.searchsorted(np.sort(requests.start_s + requests.latency_s), start_s + _ROUNDING_S)
    workers = max(int((np.arange(1, len(start_s) + 1) - ended).max()), 1)
    stages = cut_into_stages(replace(requests, users=np.full(len(start_s), workers)), source)
    note = (
        f"The workers of {source} are estimated from its peak concurrency: {workers:,}. Their time without a recorded "
        "request counts as think time; it may be a rate limit (-q), omitted failures, or workers that finished early. "
        "The full error rate is therefore unknown."
    )
    stages = [replace(stage, error_share=stage.error_share or None) if stage.think_s else stage for stage in stages]
    return with_notes(stages, note) if any(stage.think_s for stage in stages) else stages


def _rate_limited_stages(requests: LoadTestRequests, start_s: np.ndarray, source: str) -> list[Stage]:
    """Return the stages of a run in which every worker has a request at every tick of `-q`, and else none.

    All timers start together, so requests come in equal bursts, the first after one period. `start_s` is sorted.
    """
    gaps_s = np.diff(start_s)
    firsts = np.flatnonzero(np.append(True, gaps_s > 0.5 * gaps_s.max()))
    if len(firsts) < 3 or np.ptp(np.diff(firsts)):
        return []
    workers, period_s = int(firsts[1]), float(np.diff(start_s[firsts]).mean())
    think_s = think_time_s(workers, workers / period_s, float(requests.latency_s.mean()))
    if not think_s or start_s[0] < 0.9 * period_s or len(start_s) - firsts[-1] > workers:
        return []
    stages = [
        replace(
            stage,
            think_s=think_s,
            duration_s=(stage.count or 0) / workers * period_s,
            throughput_per_s=(1.0 - (stage.error_share or 0.0)) * workers / period_s,
        )
        for stage in cut_into_stages(replace(requests, users=np.full(len(start_s), workers)), source)
    ]
    return with_notes(stages, f"The start times in {source} suggest hey -c {workers} -q {1.0 / period_s:.3g}.")


def read_summary(text: str, source: str) -> list[Stage]:
    """Return one closed-loop stage for each summary in the text."""
    pieces = _START.split(text)
    runs = zip(pieces[::2], pieces[1::2], pieces[2::2], strict=False)
    return read_runs([partial(_build_stage, before, float(total), report) for before, total, report in runs], source)


def _build_stage(before: str, duration_s: float, report: str, source: str) -> Stage:
    figures = {name: float(value) for name, value in re.findall(r"(Average|Requests/sec):\s+([\d.]+)", report)[:2]}
    codes = {int(code): int(count) for code, count in re.findall(r"\[(\d{3})\]\s+(\d+) responses", report)}
    errors = sum(map(int, re.findall(r"^\s*\[(\d+)\]\s", report.partition("Error distribution:")[2], re.MULTILINE)))
    if not (kept := sum(codes.values())):
        raise DsimError("has a run without status codes; was its output cut short, or was the server down?")
    count = round(figures["Requests/sec"] * duration_s) if kept >= MAX_KEPT else kept + errors
    if abs(count / duration_s / figures["Requests/sec"] - 1.0) > 0.02:
        raise DsimError("has a run whose responses and errors do not add up to its Requests/sec; give all its output")
    good = sum(number for code, number in codes.items() if code < 400) * (count - errors) / kept
    mean_s, option = figures["Average"] * kept / (count - errors), _WORKERS_OPTION.findall(before)
    users = max(int(option[-1]) if option else round(mean_s * count / duration_s), 1)
    percentiles = {int(percent) / 100: float(time) for percent, time in re.findall(r"(\d+)%+ in ([\d.]+) secs", report)}
    stage = Stage(
        source=source,
        duration_s=duration_s,
        users=users,
        think_s=think_time_s(users, count / duration_s, mean_s),
        throughput_per_s=good / duration_s,
        count=count,
        mean_s=mean_s or None,
        quantiles_s={q: percentiles[q] for q in QUANTILES if percentiles.get(q)},
        error_share=1.0 - good / count,
    )
    stage = replace(stage, notes=tuple(_summary_notes(stage, errors, has_command=bool(option))))
    (stage,) = mark_rate_limited([stage], codes.get(429, 0) * (count - errors) / kept)
    return drop_latencies_if_many_failed(stage) if max(codes) >= 400 else stage


def _summary_notes(stage: Stage, unanswered: int, *, has_command: bool) -> Iterator[str]:
    if not has_command:
        yield (
            f"The number of workers in {stage.source} is estimated from its rate and latency, assuming no rate limit "
            "(-q); put the hey command above it."
        )
    if unanswered and (stage.think_s or not has_command):
        effect = "their time counts as think time" if has_command else "there may have been more workers"
        yield f"hey does not time requests without a response ({unanswered:,} in {stage.source}), so {effect}."
