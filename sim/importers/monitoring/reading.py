"""Recognize metrics and access logs among the input files, and read them."""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.memory import paused_garbage_collection
from sim.core.words import listed, truncate_names
from sim.importers.formats import LOG, UnrecognizedFileError, formats_of, unsupported_reason
from sim.importers.input_limits import MAX_LINE_LENGTH, METRICS_SIZE
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.monitoring.counting import Scrape, SeriesIncrease, series_increases
from sim.importers.monitoring.cpu import machine_cores, without_exporters
from sim.importers.monitoring.families import classify_metric, is_wanted
from sim.importers.monitoring.lines import has_guessed_layout, has_unread_numbers, parse_log_line
from sim.importers.monitoring.log_format.option import parse_log_format
from sim.importers.monitoring.logs import AccessLogs, Router
from sim.importers.monitoring.metrics import read_metrics
from sim.importers.monitoring.series import SAMPLE, ScrapeDamage, parse_exposition, parse_query_result
from sim.importers.monitoring.server import PrometheusClient
from sim.importers.monitoring.spelling import merge_services
from sim.importers.telemetry.documents import STANDARD_INPUT, TextLines

DEFAULT_SINCE_S = 3600.0
_QUERY = re.compile(r'"resultType"\s*:|"metric"\s*:\s*\{[^{}]*\}\s*,\s*"(values?|histograms?)"|"errorType"\s*:')
_DESCRIBED = re.compile(r"^\s*#\s*(TYPE|HELP)\s+[\w:.\"]+\s", re.MULTILINE)
_LIKE_A_LOG = re.compile(r"\A.*\.log\b|haproxy\[|\b(GET|POST) /")
_OTHER_FORMATS = re.compile(r"\A\s*(\[\s*)*[{\]]|\b(apiVersion|services)[\"']? *:|\"(resourceSpans|spans)\"\s*:")
NEEDED = "must count requests, as http_request_duration_seconds_bucket or istio_requests_total do"


class MonitoringReader:
    """Collects metrics and logs from files and servers. `merged` has the names that `same` merged into others."""

    def __init__(
        self, since_s: float | None, same: Mapping[str, str] | None = None, log_format: str | None = None
    ) -> None:
        self._layout = None if log_format is None else parse_log_format(log_format)
        self._partly_read: list[str] = []
        self._guessed: list[str] = []
        self.same, self.merged = same or {}, set[str]()
        self.since_s, self.logs = since_s or DEFAULT_SINCE_S, AccessLogs()
        self.scrapes: list[Scrape] = []
        self.asked: dict[str, list[SeriesIncrease]] = {}
        self.warnings: list[str] = []
        self.machines: list[Scrape] = []
        """The servers' responses about the cores of machines."""

    @property
    def has_read(self) -> bool:
        return bool(self.scrapes or self.asked or self.logs.files)

    def ask(self, address: str) -> None:
        """Query a Prometheus server, or scrape a metrics endpoint. Raises: DsimError."""
        server = PrometheusClient(address)
        if server.is_target:
            self.scrapes.append(server.scrape())
        else:
            self.asked[server.where] = list(server.query_increases(self.since_s))
            self.machines.append(server.query_machine_cores())
        self.warnings += server.warnings

    def read_if_recognized(self, file: Path, head: str) -> bool:
        """Read a file if its start looks like metrics or a log, and return whether it did. Raises: DsimError."""
        is_piped, lines = str(file) == STANDARD_INPUT, [line for line in head.splitlines()[:2000] if line.strip()]
        where = "standard input" if is_piped else file.name
        is_yaml = file.suffix.lower() in (".yaml", ".yml")  # a manifest may quote a line
        is_query = head.lstrip()[:1] in ("{", "[") and bool(_QUERY.search(head[:4000]))
        samples = sum(bool(SAMPLE.fullmatch(line)) and "_" in line for line in lines[:50] if len(line) < 5000)
        if is_query or (samples and not is_yaml and (_DESCRIBED.search(head) or samples > len(lines[:50]) / 2)):
            self._read_metrics_file(file, where, is_query=is_query)
        elif not is_yaml and self._layout and any(map(self._layout.parse, lines)):
            self.logs.add(file, where, self._layout)
        elif not is_yaml and (first := _first_log_line(lines)):
            self.logs.add(file, where)
            self._guessed += [where] if has_guessed_layout(first) else []
            self._partly_read += [where] if has_unread_numbers(first) else []
        elif _LIKE_A_LOG.search(f"{file.name}\n{head[:2000]}") and not (is_yaml or _OTHER_FORMATS.search(head)):
            known = "; ".join(row.name for row in formats_of(LOG))
            hint = "; for a custom layout of nginx or HAProxy, give --log-format"
            reason = unsupported_reason(file.name, head) or f"has no access log line in a known format ({known}){hint}"
            raise UnrecognizedFileError(f"{where}: {reason}")
        else:
            return False
        return True

    def _layout_warnings(self) -> Iterator[str]:
        others = [name for name, layout in zip(self.logs.files, self.logs.layouts, strict=True) if not layout]
        if self._layout and others:
            yield f"Read without --log-format, which does not match: {listed(truncate_names(others, 3))}."
        if self._guessed:
            names = listed(truncate_names(self._guessed, 3))
            yield f"The layout of {names} was guessed, so statuses and latencies may be wrong; give --log-format."
        if self._partly_read:
            names = listed(truncate_names(self._partly_read, 3))
            yield f"Numbers at the end of the lines of {names} were not read. If one is a duration, give --log-format."

    def check_log_format(self) -> None:
        """Refuse a format that no log has. Raises: DsimError."""
        if self._layout and not any(self.logs.layouts):
            raise DsimError(
                "--log-format: matches none of the first lines of these files; must describe a whole line, as in the "
                "proxy's configuration; give the whole directive, or its format without the outer quotes"
            )

    @paused_garbage_collection()
    def _read_metrics_file(self, file: Path, where: str, *, is_query: bool) -> None:
        lines, damage = TextLines(file, METRICS_SIZE, math.inf if is_query else MAX_LINE_LENGTH), ScrapeDamage()
        text = "".join(lines)
        if is_query:
            series = parse_query_result(text, where, self.warnings)
        else:
            series = parse_exposition(text, where, is_wanted, damage)
        warnings = [*lines.notes(where), *damage.warnings(where)]
        self.warnings += warnings
        written_s = None if str(file) == STANDARD_INPUT else file.stat().st_mtime
        self.scrapes.append(Scrape(where, series, written_s, is_query, is_incomplete=bool(warnings)))

    @paused_garbage_collection()
    def known(
        self, router: Router, left_out: list[str], has_others: bool, configured: Sequence[SystemPart] = ()
    ) -> list[SystemFacts]:
        """Return the facts, logs first since they have more detail. Inputs without facts are explained in
        `left_out`."""
        found = [self.logs.known(router)] if self.logs.files else []
        for logged in found:
            logged.warnings += self._layout_warnings()
        if found and not found[0].parts:
            left_out.append(f"{self.logs.files[0]}: has only connections; must have HTTP requests")
        known, rows = (
            SystemFacts(warnings=list(self.warnings)),
            [row for increases in self.asked.values() for row in increases],
        )
        named, self.merged = merge_services(
            rows + series_increases(list(map(without_exporters, self.scrapes)), known, left_out), self.same
        )
        read_metrics(named, known, configured)
        known.machine_cores = machine_cores(self.scrapes + self.machines)
        names = [scrape.where for scrape in self.scrapes] + list(self.asked)
        known.read = [f"the metrics of {listed(truncate_names(names, 3))}"]
        if not known.parts:
            is_of_use = bool((known.busy_cores or known.machine_cores) and (has_others or found))
            left_out += [] if is_of_use else [warning.rstrip(".") for warning in self.warnings]
            left_out += [
                _no_requests_message(scrape)
                for scrape in self.scrapes
                if all(one.name for one in scrape.series) and not is_of_use
            ]
            left_out += [
                f"{server}: counted no request in that time; {NEEDED}; try a longer --since" for server in self.asked
            ]
        return [
            facts
            for facts in (*found, known)
            if facts.parts or facts.busy_cores or (facts.machine_cores and has_others)
        ]


def _first_log_line(lines: list[str]) -> str:
    """Return the first access-log line, or "". A container's log may begin with other output."""
    candidates = (line for line in lines if len(line) < 20_000 and not line.lstrip().startswith("#"))
    return next(filter(parse_log_line, candidates), "")


def _no_requests_message(scrape: Scrape) -> str:
    names = list(dict.fromkeys(series.name for series in scrape.series))
    if any((metric := classify_metric(name)) and metric.kind != "cpu" for name in names):
        return f"{scrape.where}: counted no request; must have increasing counters above 0, in …_count or …_total"
    return f"{scrape.where}: has {'only ' + listed(truncate_names(names, 3)) if names else 'no series'}; {NEEDED}"
