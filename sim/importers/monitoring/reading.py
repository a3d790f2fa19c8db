"""Tell metrics and access logs from other files, and read them."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import first_few, listed
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.monitoring.counting import Counted, Scrape, counted
from sim.importers.monitoring.cpu import machine_cores, without_exporters
from sim.importers.monitoring.families import is_wanted, metric_of
from sim.importers.monitoring.lines import line_of
from sim.importers.monitoring.logs import Logs, Router
from sim.importers.monitoring.metrics import read_metrics
from sim.importers.monitoring.series import SAMPLE, of_json, of_text
from sim.importers.monitoring.server import Server
from sim.importers.monitoring.spelling import as_one
from sim.importers.telemetry.documents import STANDARD_INPUT, whole_lines

USUAL_SINCE_S = 3600.0
_QUERY = re.compile(r'"resultType"\s*:|"metric"\s*:\s*\{[^{}]*\}\s*,\s*"(values?|histograms?)"|"errorType"\s*:')
_DESCRIBED = re.compile(r"^\s*#\s*(TYPE|HELP)\s+[\w:.\"]+\s", re.MULTILINE)
_LIKE_A_LOG = re.compile(r"\A.*\.log\b|haproxy\[|\b(GET|POST) /")
_OF_OTHERS = re.compile(r"\A\s*(\[\s*)*[{\]]|\b(apiVersion|services)[\"']? *:")
NEEDED = "must count requests, as http_request_duration_seconds_bucket or istio_requests_total do"


class Monitoring:
    """Is given files and addresses, and then tells what they know. `merged`: names that `same` added to others."""

    def __init__(self, since_s: float | None, same: Mapping[str, str] | None = None) -> None:
        self.same, self.merged = same or {}, set[str]()
        self.since_s, self.logs = since_s or USUAL_SINCE_S, Logs()
        self.scrapes: list[Scrape] = []
        self.asked: dict[str, list[Counted]] = {}
        self.machines: list[Scrape] = []
        """What servers answered about the cores of machines."""

    @property
    def has_read(self) -> bool:
        return bool(self.scrapes or self.asked or self.logs.files)

    def ask(self, address: str) -> None:
        """Raises: DsimError."""
        server = Server(address)
        if server.is_target:
            self.scrapes.append(server.scrape())
        else:
            self.asked[server.where] = list(server.counted(self.since_s))
            self.machines.append(server.machines())

    def takes(self, file: Path, head: str) -> bool:
        """Reads it, if it is of metrics or a log by its first letters. Raises: DsimError."""
        is_piped, lines = str(file) == STANDARD_INPUT, [of for of in head.splitlines()[:2000] if of.strip()]
        where = "standard input" if is_piped else file.name
        is_yaml = file.suffix.lower() in (".yaml", ".yml")  # a manifest may quote a line
        is_query = head.lstrip()[:1] in ("{", "[") and bool(_QUERY.search(head[:4000]))
        samples = sum(bool(SAMPLE.fullmatch(of)) and "_" in of for of in lines[:50] if len(of) < 5000)
        if is_query or (samples and not is_yaml and (_DESCRIBED.search(head) or samples > len(lines[:50]) / 2)):
            text = "".join(whole_lines(file))
            series = of_json(text, where) if is_query else of_text(text, where, is_wanted)
            self.scrapes.append(Scrape(where, series, None if is_piped else file.stat().st_mtime, is_query))
        elif not is_yaml and _is_log(lines):
            self.logs.add(file, where)
        elif _LIKE_A_LOG.search(f"{file.name}\n{head[:2000]}") and not (is_yaml or _OF_OTHERS.search(head)):
            raise DsimError(
                f"{where}: has no line of an access log that dsim knows; must be nginx's combined, that of "
                "ingress-nginx, Envoy or Istio, or HAProxy's option httplog"
            )
        else:
            return False
        return True

    def known(
        self, router: Router, left_out: list[str], has_others: bool, configured: Sequence[SystemPart] = ()
    ) -> list[SystemFacts]:
        """Logs first: they know more of a request. Why something tells nothing is added to `left_out`."""
        found = [self.logs.known(router)] if self.logs.files else []
        if found and not found[0].parts:
            left_out.append(f"{self.logs.files[0]}: has only connections; must have requests of HTTP")
        known, rows = SystemFacts(), [row for of in self.asked.values() for row in of]
        named, self.merged = as_one(
            rows + counted(list(map(without_exporters, self.scrapes)), known, left_out), self.same
        )
        read_metrics(named, known, configured)
        known.machine_cores = machine_cores(self.scrapes + self.machines)
        names = [of.where for of in self.scrapes] + list(self.asked)
        known.read = [f"the metrics of {listed(first_few(names, 3))}"]
        if not known.parts:
            is_of_use = bool((known.busy_cores or known.machine_cores) and (has_others or found))
            left_out += [_lack(of) for of in self.scrapes if all(one.name for one in of.series) and not is_of_use]
            left_out += [f"{of}: counted no request in that time; {NEEDED}; try a longer --since" for of in self.asked]
        return [of for of in (*found, known) if of.parts or of.busy_cores or (of.machine_cores and has_others)]


def _is_log(lines: list[str]) -> bool:
    """A container's log may begin with much else."""
    return any(line_of(of) for of in lines if len(of) < 20_000 and not of.lstrip().startswith("#"))


def _lack(scrape: Scrape) -> str:
    names = list(dict.fromkeys(of.name for of in scrape.series))
    if any((metric := metric_of(name)) and metric.kind != "cpu" for name in names):
        return f"{scrape.where}: counted no request; must have counts above 0 that rise, in …_count or …_total"
    return f"{scrape.where}: has {'only ' + listed(first_few(names, 3)) if names else 'no series'}; {NEEDED}"
