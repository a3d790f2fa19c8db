"""Read Gatling's `simulation.log`, as text or binary, and the totals of its report.

Sources: `LogFileDataWriter.scala` at commits 02bca845 (text) and 8bb193bd (binary), and logs of versions 2.0 to 3.10.
Groups sum up requests, and are not counted. A test is closed if its users stay for much of it.
"""

import re
import struct
from array import array
from collections.abc import Mapping

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.json_values import parse_json_values
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.rows import DroppedRows, Text, parse_lines, with_notes
from sim.importers.loadtests.stage import QUANTILES, Stage

FAILED, SUCCEEDED, USER_START, USER_END = range(4)
"""The kinds of events. An event is a row of its kind, its start and its end in milliseconds."""
TOTALS_ONLY = "is taken as one steady rate. If the load changed during the test, give simulation.log."
_RECORD = re.compile(r"^(?:[^\t\n]*\t[^\t\n]*\t)?(?:RUN|USER|REQUEST)\t.*\t\d{13}\b", re.MULTILINE)
_REQUEST = re.compile(r"\t(\d{13})\t(?:\d{13}\t\d{13}\t)?(\d{13})\t(OK|KO)\b")
_USER = re.compile(r"\t(START|END)\t(\d{13})(?:\t(\d{13})|(?!\t[^\s0]))")
_OTHER_RECORD = re.compile(r"(?:^|\t)(?:RUN|GROUP|ERROR|ASSERTION)\t")
_INTEGER, _RESPONSE, _USER_RECORD = struct.Struct(">i"), struct.Struct(">ii?"), struct.Struct(">i?i")
_CONSOLE_LINE = re.compile(r"> (\w[\w /]*?)(?: \(\w+\))?[ |]+([\d.,]+) +(?:\(OK=|\|) *([\d.,]+|-)")


def is_text_log(head: str) -> bool:
    return bool(_RECORD.search(head))


def is_binary_log(head: str) -> bool:
    return bool(re.match(r"\x00{4}[\x05-\x20]\d\.\d+\.\d", head))


def is_statistics(head: str) -> bool:
    return head.lstrip().startswith("{") and '"numberOfRequests"' in head and '"meanResponseTime"' in head


def is_console(head: str) -> bool:
    head = head.replace("\xa0", " ")
    return "---- Global Information --" in head or bool(re.search(r"---- Requests -+.*\n.*> Global ", head))


def read_text_log(text: Text, source: str) -> list[Stage]:
    """Return the periods of steady load in a `simulation.log` with tab-separated records."""
    dropped = DroppedRows()
    return dropped.report(_stages(parse_lines(text, _parse_record, 3, dropped), source), source)


def _parse_record(line: str) -> tuple[float, ...]:
    if "REQUEST\t" in line and (found := _REQUEST.search(line)) and found[1] <= found[2]:
        return SUCCEEDED if found[3] == "OK" else FAILED, float(found[1]), float(found[2])
    if "USER\t" in line and (found := _USER.search(line)):
        return (
            (USER_START, float(found[2]), 0.0) if found[1] == "START" else (USER_END, float(found[3] or found[2]), 0.0)
        )
    if _OTHER_RECORD.search(line):
        return ()
    raise ValueError("not a record")


class _BinaryLog:
    """A cursor in a binary log. Its methods raise struct.error past the end."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 1

    def unpack(self, layout: struct.Struct) -> tuple[int, ...]:
        self.at += layout.size
        return layout.unpack_from(self.data, self.at - layout.size)

    def skip_string(self, trailer_bytes: int = 1) -> None:
        (length,) = self.unpack(_INTEGER)
        self.at += length + trailer_bytes if length > 0 else 0

    def skip_cached_strings(self, count: int) -> None:
        for _ in range(count):
            if self.unpack(_INTEGER)[0] >= 0:
                self.skip_string()

    def skip_header(self) -> None:
        """Skip the version, the class, the start time, the description, the scenarios and the assertions."""
        self.skip_string()
        self.skip_string()
        self.at += 8
        self.skip_string()
        for trailer_bytes in (1, 0):
            for _ in range(self.unpack(_INTEGER)[0]):
                self.skip_string(trailer_bytes)

    def next_event(self) -> tuple[int, ...]:
        kind, self.at = self.data[self.at], self.at + 1
        if kind == 1:  # a request, after its groups and its name
            self.skip_cached_strings(self.unpack(_INTEGER)[0] + 1)
            start_ms, end_ms, is_ok = self.unpack(_RESPONSE)
            self.skip_cached_strings(1)
            return SUCCEEDED if is_ok else FAILED, start_ms, max(start_ms, end_ms)
        if kind == 2:
            _, is_start, at_ms = self.unpack(_USER_RECORD)
            return USER_START if is_start else USER_END, at_ms, 0
        if kind not in (3, 4):  # a group, an error
            raise DsimError(f"has an unknown record at byte {self.at:,}; give the summary that Gatling printed")
        self.skip_cached_strings(self.unpack(_INTEGER)[0] if kind == 3 else 1)
        self.at += 13 if kind == 3 else 4
        return ()


def read_binary_log(data: bytes, source: str) -> list[Stage]:
    """Return the periods of steady load in a binary `simulation.log`."""
    log, events, dropped = _BinaryLog(data), array("d"), DroppedRows()
    try:
        log.skip_header()
        while log.at < len(data):
            events.extend(log.next_event())
    except struct.error:
        dropped["cut short at the end of the file"] += 1
    return dropped.report(_stages(np.frombuffer(events).reshape(-1, 3), source), source)


def _stages(events: np.ndarray, source: str) -> list[Stage]:
    kind, start_ms, end_ms = events[events[:, 0] <= SUCCEEDED].T
    arrived_ms, left_ms = (np.sort(events[events[:, 0] == edge, 1]) for edge in (USER_START, USER_END))
    users = np.maximum(np.searchsorted(arrived_ms, start_ms, "right") - np.searchsorted(left_ms, start_ms), 1)
    is_closed = 0 < 5 * len(arrived_ms) <= len(kind) and users.mean() > 0.3 * len(arrived_ms)
    return cut_into_stages(
        LoadTestRequests(start_ms / 1e3, (end_ms - start_ms) / 1e3, kind == SUCCEEDED, users if is_closed else None),
        source,
    )


def read_statistics(text: str, source: str) -> list[Stage]:
    """Return one stage from `global_stats.json` or `stats.json`, which do not say which percentiles they have."""
    report = next(parse_json_values(text))
    totals = report.get("stats", report)
    count, good = (int(totals["numberOfRequests"][key]) for key in ("total", "ok"))
    times_ms = {
        q: float(totals[f"percentiles{n}"]["ok"])
        for n, q in ((1, 0.5), (3, 0.95), (4, 0.99))
        if good and "percentiles4" in totals
    }
    mean_ms = float(totals["meanResponseTime"]["ok"]) if good else 0.0
    stage = _total_stage(
        source, count, good, float(totals["meanNumberOfRequestsPerSecond"]["total"]), mean_ms, times_ms
    )
    return with_notes([stage], f"The percentiles of {source} are assumed to be the 50th, 75th, 95th and 99th.")


def read_console(text: str, source: str) -> list[Stage]:
    """Return one stage for each summary that Gatling printed."""
    stages = []
    for report in text.replace("\xa0", " ").split("---- Global Information")[1:]:
        lines = _CONSOLE_LINE.findall(report.partition("Response Time Distribution")[0])
        total, good = (
            {line[0]: _console_number(line[column], "|" in report[:200]) for line in lines} for column in (1, 2)
        )
        times_ms = {q: good.get(f"response time {100 * q:g}th percentile", 0.0) for q in QUANTILES}
        per_s = total.get("mean requests/sec") or total["mean throughput"]
        stages.append(
            _total_stage(
                source, total["request count"], good["request count"], per_s, good["mean response time"], times_ms
            )
        )
    if not stages:
        raise DsimError("has no Global Information; give the output of a finished run, or its simulation.log")
    return stages


def _console_number(text: str, has_digit_groups: bool) -> float:
    return 0.0 if text == "-" else float(text.replace(",", "" if has_digit_groups else "."))


def _total_stage(
    source: str, count: float, good: float, per_s: float, mean_ms: float, times_ms: Mapping[float, float]
) -> Stage:
    if not 0 <= good <= count or not count or per_s <= 0.0:
        raise DsimError(f"reports {count:g} requests, of which {good:g} succeeded; must be a simulation that ran")
    return Stage(
        source=source,
        duration_s=count / per_s,
        rate_per_s=per_s,
        throughput_per_s=per_s * good / count,
        count=round(count),
        mean_s=mean_ms / 1e3 or None,
        quantiles_s={q: time_ms / 1e3 for q, time_ms in times_ms.items() if time_ms},
        error_share=1.0 - good / count,
        notes=(f"{source} {TOTALS_ONLY}",),
        summary_tool="gatling",
    )
