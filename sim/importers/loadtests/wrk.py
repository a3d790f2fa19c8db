"""Read what wrk and wrk2 print. A file may hold several runs.

Sources: the output of wrk 4.1.0 and its `src/wrk.c`; `src/wrk.c` of wrk2 at commit 0052ff8f and its README.
"""

import re
from dataclasses import replace
from functools import partial

from sim.core.errors import DsimError
from sim.importers.loadtests.durations import parse_seconds
from sim.importers.loadtests.rows import read_runs, with_notes
from sim.importers.loadtests.stage import QUANTILES, Stage, drop_latencies_if_many_failed, think_time_s

_START = re.compile(r"^[^\S\n]*(\d+) threads and (\d+) connections", re.MULTILINE)
_TABLE = re.compile(r"Thread Stats\s+Avg\s+Stdev")
_TOTAL = re.compile(r"(\d+) requests in (\S+),")
_SOCKET_ERRORS = re.compile(r"Socket errors: connect (\d+), read (\d+), write (\d+), timeout (\d+)")
_BAD_STATUS = re.compile(r"Non-2xx or 3xx responses: (\d+)")
_PERCENTILE = re.compile(r"^[^\S\n]*(\d+(?:\.\d+)?)%\s+(\S+)\s*$", re.MULTILINE)
_RATE_OPTION = re.compile(r"\bwrk2?\b.*\s(?:-R\s*|--rate[=\s]\s*)(\d+)([kM]?)\b")


def is_text(head: str) -> bool:
    """Return whether a file begins like the output of wrk or wrk2."""
    return bool(_START.search(head) and (" test @ " in head or _TABLE.search(head)))


def read_text(text: str, source: str) -> list[Stage]:
    """Return one load-test stage (a steady load with its measurements) for each run of wrk or wrk2 in the text."""
    text = text.replace("\N{NO-BREAK SPACE}", " ")  # as copied from a web page
    starts, runs = list(_START.finditer(text)), []
    for number, start in enumerate(starts):
        before = text[starts[number - 1].end() if number else 0 : start.start()]
        report = text[start.end() : starts[number + 1].start() if number + 1 < len(starts) else None]
        threads, connections = max(int(start[1]), 1), int(start[2])
        # Every thread opens the same number of connections.
        opened = max(connections // threads * threads, 1)
        rate_option = [None, *_RATE_OPTION.finditer(before)][-1]
        tables = list(_TABLE.finditer(report))
        report = report[: tables[1].start()] if len(tables) > 1 else report
        runs.append(partial(_build_stage, report, connections=opened, rate_option=rate_option))
    stages = read_runs(runs, source)
    if (trimmed := len(_TABLE.findall(text)) - len(starts)) > 0:
        return with_notes(stages, f"Runs of {source} without a number of connections were left out: {trimmed}.")
    return stages


def _build_stage(report: str, source: str, connections: int, rate_option: re.Match[str] | None) -> Stage:
    total, latency = _TOTAL.search(report), re.search(r"Latency\s+(\d\S*)", report)
    if not total or not int(total[1]) or not latency:
        raise DsimError("has a run without completed requests; was it interrupted, or was the server down?")
    for title, pattern in (("Socket errors", _SOCKET_ERRORS), ("Non-2xx", _BAD_STATUS)):
        if re.search(rf"(?m)^ +{title}", report.partition("Requests/sec")[0]) and not pattern.search(report):
            raise DsimError(f"has an unreadable line `{title} …`; give the output as wrk wrote it")
    responses = int(total[1])
    printed_rate = re.search(r"Requests/sec:\s*([\d.]+)", report)
    per_s = (float(printed_rate[1]) if printed_rate else 0.0) or responses / parse_seconds(total[2])
    *broken, timeouts = map(int, match.groups()) if (match := _SOCKET_ERRORS.search(report)) else (0, 0)
    bad_status = int(match[1]) if (match := _BAD_STATUS.search(report)) else 0
    recorded = report.partition("Uncorrected Latency")[0]
    percentiles = {round(float(percent) / 100.0, 6): value for percent, value in _PERCENTILE.findall(recorded)}
    notes = []
    # wrk does not retry a socket that it could not open. Little's law tells these from failed TLS handshakes.
    if 0 < broken[0] < connections and per_s * parse_seconds(latency[1]) < connections - broken[0] / 2:
        notes.append(f"{broken[0]:,} of {connections:,} connections in {source} are taken as never opened.")
        connections, broken[0] = connections - broken[0], 0
    if len(broken) > 1 and abs(broken[1] - responses) <= min(connections, 0.01 * responses):
        notes.append(
            f"{source} has a read error for each response; they are taken as closed connections, not requests."
        )
        broken[1] = 0
    count, mean_s = responses + sum(broken), parse_seconds(latency[1])
    think_s = think_time_s(connections, per_s, mean_s)
    stage = Stage(
        source=source,
        duration_s=responses / per_s,
        users=connections,
        think_s=think_s if think_s > mean_s / 3.0 else 0.0,  # a script may have a delay()
        throughput_per_s=per_s * (1.0 - bad_status / responses),
        count=count,
        mean_s=mean_s,
        quantiles_s={q: parse_seconds(percentiles[q]) for q in QUANTILES if q in percentiles},
        error_share=(bad_status + sum(broken)) / count,
        notes=tuple(notes),
    )
    if rate_option or "Thread calibration" in report or "HdrHistogram" in report:
        stage = _as_constant_rate_stage(stage, per_s, rate_option)
    elif timeouts > 0.005 * responses:
        # wrk waits for these responses and counts them as completed, but leaves them out of its latencies.
        note = f"{timeouts:,} responses in {source} exceeded wrk's --timeout, so only its throughput is used."
        stage = replace(stage, think_s=0.0, mean_s=None, quantiles_s={}, notes=(*notes, note))
    elif mean_s > 1.1 * connections / per_s:
        # `stats_correct` adds samples for requests that a slow response held back. No closed loop has such a mean.
        note = f"wrk corrected the latencies of {source} for coordinated omission, so only its throughput is used."
        stage = replace(stage, mean_s=None, quantiles_s={}, notes=(*notes, note))
    elif timeouts:
        note = f"Responses that exceeded wrk's --timeout ({timeouts:,} in {source}) are not in the errors or latencies."
        stage = replace(stage, notes=(*notes, note))
    return drop_latencies_if_many_failed(stage)


def _as_constant_rate_stage(stage: Stage, achieved_per_s: float, rate_option: re.Match[str] | None) -> Stage:
    """Return a run of wrk2 as an open-loop load-test stage. wrk2 prints the rate that it achieved, but not the rate
    that it was asked for."""
    assert stage.users is not None and stage.mean_s is not None
    if rate_option and int(rate_option[1]):
        rate_per_s = int(rate_option[1]) * {"": 1.0, "k": 1e3, "M": 1e6}[rate_option[2]]
        if achieved_per_s > 0.95 * rate_per_s:
            return replace(stage, users=None, think_s=0.0, rate_per_s=rate_per_s, paced=True)
    elif stage.mean_s * achieved_per_s < stage.users:
        return replace(stage, users=None, think_s=0.0, rate_per_s=achieved_per_s, paced=True)
    note = f"wrk2 fell behind its rate in {stage.source}, so the run counts as {stage.users} busy connections."
    return replace(stage, think_s=0.0, mean_s=None, quantiles_s={}, notes=(*stage.notes, note))
