"""Query the Prometheus server that the user names, without proxies or redirects. Source: Prometheus 3, "HTTP API"."""

import http.client
import json
import re
import socket
import ssl
import threading
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from email.utils import mktime_tz, parsedate_tz
from urllib.parse import urlencode, urlsplit

import numpy as np

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.importers.input_limits import METRICS_SIZE
from sim.importers.monitoring import families
from sim.importers.monitoring.counting import Scrape, SeriesIncrease
from sim.importers.monitoring.credentials import TOKEN, read_credentials
from sim.importers.monitoring.families import Metric
from sim.importers.monitoring.runtimes import Gauges, runtime_gauges, runtime_label
from sim.importers.monitoring.series import MetricSeries, ScrapeDamage, parse_exposition, parse_query_result

ADDRESS = re.compile(r"https?://", re.IGNORECASE)
_LOOPBACK = re.compile(r"localhost|127(\.[0-9]+){3}|::1")
TIMEOUT_S = 30.0
STEPS, MIN_STEP_S = 96, 120.0
"""Number of steps in a range query, and the minimum step, which must span several scrapes."""
_CPU_LABELS = (
    *("id", "name", "instance", "k8s_pod_name", families.COMPOSE),
    *(*families.CONTAINER[1:], *families.PROCESS_GROUP, *families.CPU_MODE),
)
_HINTS = {400: "does it need https://?", 404: "is it a Prometheus?"}
_CERTIFICATE_HINTS = dict.fromkeys((9, 10), "renew it, or check the clock of this machine")
_CERTIFICATE_HINTS |= dict.fromkeys((62, 64), "give the name that the certificate has")
"""Advice by OpenSSL's `X509_V_ERR_…` code: not yet valid or expired (9, 10); wrong host name or address (62, 64)."""


class PrometheusClient:
    """A client for a Prometheus server or a metrics endpoint. Messages show only `where`, which has no credentials or
    query."""

    def __init__(self, address: str) -> None:
        try:
            url = urlsplit(address)
            self.host, self.port = url.hostname or "", url.port
        except ValueError:
            self.host = ""
        if not self.host or "@" in url.path + url.query + url.fragment:
            raise DsimError(
                "the address must be as http://HOST:9090; in a password, write / as %2F, ? as %3F, # as %23"
            )
        self.tls = ssl.create_default_context() if url.scheme == "https" else None
        """Verifies the certificate and host name, with the system's authorities or those in `SSL_CERT_FILE`."""
        self.path = re.sub(r"/(graph|query|api/v1.*)$", "", url.path.rstrip("/"))
        self.where = url.netloc.rpartition("@")[2]
        self.names: list[str] = []
        """The server's metric names, once `query_increases` has fetched them."""
        self.now_s = 0.0
        """The server's time at its last response, or 0 if it sent none."""
        self.credentials = read_credentials(url, uses_environment=not self.is_target)
        self.headers = self.credentials.headers
        self.warnings: list[str] = []
        if self.credentials.has_token and not self.tls and not _LOOPBACK.fullmatch(self.host):
            self.warnings.append(f"{self.where}: the token was sent without encryption; use https:// if possible.")

    @property
    def is_target(self) -> bool:
        """Whether the address is a process's metrics endpoint and not a Prometheus server."""
        return self.path.endswith(("/metrics", "/actuator/prometheus", "/stats/prometheus"))

    def scrape(self) -> Scrape:
        series = parse_exposition(self._get_text(""), self.where, families.is_wanted, damage := ScrapeDamage())
        self.warnings += damage.warnings(self.where)
        return Scrape(
            self.where, [MetricSeries(entry.name, entry.labels, {self.now_s: entry.last}) for entry in series], None
        )

    def _open_connection(self) -> http.client.HTTPConnection:
        """Open a connection. The port is always explicit, or the end of an IPv6 address would be read as one."""
        if self.tls:
            return http.client.HTTPSConnection(self.host, self.port or 443, timeout=TIMEOUT_S, context=self.tls)
        return http.client.HTTPConnection(self.host, self.port or 80, timeout=TIMEOUT_S)

    def _send_request(self, target: str) -> tuple[http.client.HTTPResponse, bytearray]:
        """Send one request, and return the response with its whole body."""
        body = bytearray()
        with closing(self._open_connection()) as connection:
            connection.connect()
            with _response_deadline(connection.sock):
                connection.request("GET", target, headers=self.headers)
                with closing(connection.getresponse()) as response:
                    while chunk := response.read1(1 << 20):
                        body += chunk
                        METRICS_SIZE.check(len(body), self.where)
                    if response.length:
                        raise http.client.IncompleteRead(b"")
        return response, body

    def _get_text(self, path: str, **query: object) -> str:
        try:
            response, body = self._send_request(self.path + path + (f"?{urlencode(query)}" if query else ""))
        except DsimError:
            raise
        except http.client.IncompleteRead:
            raise DsimError(f"{self.where}: the response was cut off before its end; try again") from None
        except TimeoutError:
            raise DsimError(f"{self.where}: no complete response in {TIMEOUT_S:g} s; try a shorter --since") from None
        except ssl.SSLCertVerificationError as error:
            hint = _CERTIFICATE_HINTS.get(
                error.verify_code, "set SSL_CERT_FILE to the PEM file of the authority that signed it"
            )
            raise DsimError(
                f"{self.where}: its certificate was rejected ({error.verify_message.rstrip('.')}); {hint}"
            ) from None
        except ssl.SSLError as error:
            reason = (error.reason or "the connection was closed").lower().replace("_", " ")
            hint = "dsim has no client certificate" if "certificate" in reason else "if it has none, write http://"
            raise DsimError(f"{self.where}: no connection with TLS ({reason}); {hint}") from None
        except (OSError, http.client.HTTPException, ValueError) as error:
            reason = getattr(error, "strerror", None) or "the response is not HTTP"
            hint = "check the address and the port" + ("" if self.tls else ", and whether it needs https://")
            raise DsimError(f"{self.where}: cannot be queried ({reason}); {hint}") from None
        if response.status != 200 and not (response.status in (400, 422, 503) and b'"errorType"' in body):
            moved = "dsim follows no redirect; give the final address" if 300 <= response.status < 400 else ""
            hint = moved or _HINTS.get(response.status, "try again, or a shorter --since")
            if response.status in (401, 403):
                hint = (
                    "write USER:PASSWORD@ before the host"
                    if self.is_target and not self.headers
                    else self.credentials.rejection_hint
                )
            raise DsimError(f"{self.where}: responded with status {response.status}; {hint}")
        date = parsedate_tz(response.getheader("Date", ""))
        self.now_s = float(mktime_tz(date)) if date else 0.0
        return body.decode(errors="replace")

    def _run_query(self, query: str, **times: float) -> list[MetricSeries]:
        path = "/api/v1/query_range" if "step" in times else "/api/v1/query"
        return parse_query_result(
            self._get_text(path, query=query, **times), self.where, self.warnings, self.credentials.redact
        )

    def _fetch_metric_names(self) -> list[str]:
        text = self._get_text("/api/v1/label/__name__/values")
        try:
            return [name for name in json.loads(text)["data"] if re.fullmatch(r"[\w.]+", name)]
        except ValueError, KeyError, TypeError, RecursionError:
            raise DsimError(f"{self.where}: does not respond like Prometheus; give the address of its API") from None

    def query_increases(self, since_s: float) -> Iterator[SeriesIncrease]:
        """Yield the increase of each relevant series, summed by the server, over the time for which it has data.

        Raises: DsimError.
        """
        self.names = self._fetch_metric_names()
        metrics = {name: meaning for name in self.names if (meaning := families.classify_metric(name))}
        end_s = self.now_s or max((series.last for series in self._run_query("vector(time())")), default=0.0) // 1.0
        wanted = families.application_metrics(metrics.values())
        counters = {
            meaning.family: name
            for name, meaning in metrics.items()
            if meaning.piece in ("count", "failed") and meaning in wanted
        }
        spans_s = {
            family: self._data_range_s(_metric_selector(name), since_s, end_s) for family, name in counters.items()
        }
        gauges = self._query_runtime_gauges(end_s)
        for name, metric in metrics.items():
            if span_s := spans_s.get(metric.family):
                for row in self._metric_increases(_metric_selector(name), metric, *span_s):
                    yield row.with_labels(row.labels | runtime_label(row.labels, gauges))

    def _query_runtime_gauges(self, at_s: float) -> Gauges:
        if not (names := [name for name in self.names if name in families.RUNTIME_GAUGES]):
            return {}
        names += filter(families.EXPORTER.fullmatch, self.names)
        by = ", ".join(("__name__", "instance", *families.SERVICE, *families.POD))
        return runtime_gauges(self._run_query(f'count by ({by}) ({{__name__=~"{"|".join(names)}"}})', time=at_s))

    def query_machine_cores(self) -> Scrape:
        """Return the current series that give the cores of machines. Raises: DsimError."""
        asked = [name for name in families.MACHINE_CORES if name in self.names]
        found = [series for name in asked for series in self._run_query(f'{name}{{mode=~"idle|"}}')]
        return Scrape(self.where, found, None, is_query=True)

    def _data_range_s(self, selector: str, since_s: float, end_s: float) -> tuple[float, float] | None:
        """Return the time range that has data, or None. Query again with smaller steps if all data is at the end."""
        step_s = max(since_s // 500, 1.0)
        found = self._run_query(f"count({selector})", start=end_s - since_s // step_s * step_s, end=end_s, step=step_s)
        times_s = [at for series in found for at in series.points]
        if times_s and step_s > 1.0 and (needed_s := end_s - min(times_s) + step_s) < since_s / 10.0:
            return self._data_range_s(selector, needed_s, end_s)
        return (min(times_s), max(times_s)) if len(times_s) > 1 else None

    def _metric_increases(
        self, selector: str, metric: Metric, start_s: float, end_s: float
    ) -> Iterator[SeriesIncrease]:
        is_cpu, length_s = metric.kind == "cpu", end_s - start_s
        more = (*families.INSTANCE[1:4], *(_CPU_LABELS if is_cpu else ()))
        # Only Prometheus 3 has names with dots, and only it accepts quoted labels.
        dotted = (*families.DOTTED, *(families.DOTTED_CPU if is_cpu else ())) if "." in selector else ()
        by = ", ".join((*families.READ, *more, "le", "quantile", *(f'"{label}"' for label in dotted)))
        window = f"{selector}[{length_s:.0f}s]"
        if metric.piece == "quantile":
            for series in self._run_query(f"avg by ({by}) ({selector} > 0)", time=end_s):
                if "quantile" in series.labels:
                    yield SeriesIncrease(metric, series.labels, self.where, series.last)
            return
        rate_series = self._rate_series(selector, by, start_s, end_s) if metric.piece == "count" else {}
        for series in _sum_equal_series(self._run_query(f"sum by ({by}) (increase({window}))", time=end_s)):
            labels = series.labels if is_cpu else families.without_instance(series.labels)
            yield SeriesIncrease(
                metric, labels, self.where, series.last, series.last / length_s, rate_series.get(series.key)
            )
        if metric.piece == "count" and not is_cpu:  # Empty series that identify the instances running now.
            for series in self._run_query(f"count by ({by}, instance) ({selector})", time=end_s):
                yield SeriesIncrease(metric, series.labels, self.where, 0.0, 0.0)

    def _rate_series(
        self, selector: str, by: str, start_s: float, end_s: float
    ) -> dict[object, tuple[np.ndarray, np.ndarray]]:
        step_s = max((end_s - start_s) // STEPS, MIN_STEP_S)
        edges = end_s - step_s * np.arange((end_s - start_s) // step_s, -1.0, -1.0)
        if len(edges) < 4:
            return {}
        query = f"sum by ({by}) (rate({selector}[{step_s:.0f}s]))"
        found = _sum_equal_series(self._run_query(query, start=float(edges[1]), end=end_s, step=step_s))
        return {
            series.key: (edges, np.array([series.points.get(at, 0.0) for at in edges[1:].tolist()])) for series in found
        }


def check_single_token_recipient(addresses: Iterable[str]) -> None:
    """Raise DsimError if the bearer token would go to more than one server. Nothing is sent."""
    clients = [client for client in map(PrometheusClient, addresses) if client.credentials.has_token]
    if len({(client.host, client.port, bool(client.tls)) for client in clients}) > 1:
        servers = listed(list(dict.fromkeys(client.where for client in clients)))
        raise DsimError(f"{TOKEN} is for one server, but got {servers}; give one, and the others' results as files")


@contextmanager
def _response_deadline(connection: socket.socket) -> Iterator[None]:
    """Raise TimeoutError if the block lasts longer than `TIMEOUT_S`. A socket's own timeout restarts with each byte."""
    expired = threading.Event()

    def interrupt() -> None:
        expired.set()
        with suppress(OSError):
            socket.socket.shutdown(connection, socket.SHUT_RDWR)

    timer = threading.Timer(TIMEOUT_S, interrupt)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
        if expired.is_set():
            raise TimeoutError


def _sum_equal_series(series: Iterable[MetricSeries]) -> list[MetricSeries]:
    """Add up the series that differed only in the spelling of a label or a bucket bound."""
    found: dict[object, MetricSeries] = {}
    for entry in series:
        if (first := found.setdefault(entry.key, entry)) is not entry:
            first.points |= {at: first.points.get(at, 0.0) + value for at, value in entry.points.items()}
    return list(found.values())


def _metric_selector(name: str) -> str:
    return f'{{__name__="{name}"}}'
