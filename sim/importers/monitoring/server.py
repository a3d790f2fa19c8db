"""Ask the server that the user names, and no other: no proxy, no redirect. Source: Prometheus 3, "HTTP API"."""

from __future__ import annotations

import base64
import http.client
import json
import re
import ssl
import time
from collections.abc import Iterator
from contextlib import closing
from email.utils import mktime_tz, parsedate_tz
from urllib.parse import unquote, urlencode, urlsplit

import numpy as np

from sim.core.errors import DsimError
from sim.importers.monitoring import families
from sim.importers.monitoring.counting import Scrape, SeriesIncrease
from sim.importers.monitoring.families import Metric
from sim.importers.monitoring.series import MetricSeries, parse_exposition, parse_query_result

ADDRESS = re.compile(r"https?://", re.IGNORECASE)
TIMEOUT_S = 30.0
MOST_BYTES = 256 << 20
STEPS, LEAST_STEP_S = 96, 120.0
"""A rate needs some scrapes within its step."""
_CPU_LABELS = (
    *("id", "name", "instance", "k8s_pod_name", families.COMPOSE),
    *(*families.CONTAINER[1:], *families.PROCESS_GROUP, *families.CPU_MODE),
)
_HINTS = dict.fromkeys((401, 403), "write USER:PASSWORD@ before the host")
_HINTS |= {400: "does it need https://?", 404: "is it a Prometheus?"}
_CERTIFICATES = dict.fromkeys((9, 10), "renew it, or check the clock of this machine")
_CERTIFICATES |= dict.fromkeys((62, 64), "give the name that the certificate has")
"""By OpenSSL's `X509_V_ERR_…`: not valid yet, expired; for another name, for another address."""


class Server:
    """`where` is the address without user, password and query: nothing else of it is ever told."""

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
        """Checks the certificate and its name, by the system's authorities or those of `SSL_CERT_FILE`."""
        self.path = re.sub(r"/(graph|query|api/v1.*)$", "", url.path.rstrip("/"))
        self.where = url.netloc.rpartition("@")[2]
        self.names: list[str] = []
        """The names of its metrics, once `counted` has asked for them."""
        self.now_s = 0.0
        """By its own clock, at its last answer; 0 if it does not say."""
        login = base64.b64encode(unquote(f"{url.username}:{url.password or ''}").encode()).decode()
        self.headers = {"Authorization": f"Basic {login}"} if url.username or url.password else {}

    @property
    def is_target(self) -> bool:
        """It is a process with metrics, and no Prometheus."""
        return self.path.endswith(("/metrics", "/actuator/prometheus", "/stats/prometheus"))

    def scrape(self) -> Scrape:
        series = parse_exposition(self._get(""), self.where, families.is_wanted)
        return Scrape(self.where, [MetricSeries(of.name, of.labels, {self.now_s: of.last}) for of in series], None)

    def _connection(self) -> http.client.HTTPConnection:
        """With its port in any case: else the end of an IPv6 address is taken for it."""
        if self.tls:
            return http.client.HTTPSConnection(self.host, self.port or 443, timeout=TIMEOUT_S, context=self.tls)
        return http.client.HTTPConnection(self.host, self.port or 80, timeout=TIMEOUT_S)

    def _get(self, path: str, **query: object) -> str:
        until_s, body = time.monotonic() + TIMEOUT_S, bytearray()
        try:
            with closing(self._connection()) as connection:
                connection.request("GET", self.path + path + f"?{urlencode(query)}" * bool(query), headers=self.headers)
                answer = connection.getresponse()
                while chunk := answer.read1(1 << 20):
                    body += chunk
                    if time.monotonic() > until_s or len(body) > MOST_BYTES:
                        raise TimeoutError
        except TimeoutError:
            raise DsimError(f"{self.where}: no whole answer in {TIMEOUT_S:g} s; try a shorter --since") from None
        except ssl.SSLCertVerificationError as error:
            hint = _CERTIFICATES.get(
                error.verify_code, "set SSL_CERT_FILE to the PEM file of the authority that signed it"
            )
            raise DsimError(
                f"{self.where}: its certificate is refused ({error.verify_message.rstrip('.')}); {hint}"
            ) from None
        except ssl.SSLError as error:
            reason = (error.reason or "it broke off").lower().replace("_", " ")
            hint = "dsim has no client certificate" if "certificate" in reason else "if it has none, write http://"
            raise DsimError(f"{self.where}: no connection with TLS ({reason}); {hint}") from None
        except (OSError, http.client.HTTPException, ValueError) as error:
            reason = getattr(error, "strerror", None) or "it does not answer in HTTP"
            hint = "check the address and the port" + ", and whether it needs https://" * (not self.tls)
            raise DsimError(f"{self.where}: cannot be asked ({reason}); {hint}") from None
        if answer.status != 200 and not (answer.status in (400, 422, 503) and b'"errorType"' in body):
            moved = "dsim follows no redirect; give the final address" * (300 <= answer.status < 400)
            hint = moved or _HINTS.get(answer.status, "try again, or a shorter --since")
            raise DsimError(f"{self.where}: answers with status {answer.status}; {hint}")
        date = parsedate_tz(answer.getheader("Date", ""))
        self.now_s = float(mktime_tz(date)) if date else 0.0
        return body.decode(errors="replace")

    def _ask(self, query: str, **times: float) -> list[MetricSeries]:
        path = "/api/v1/query_range" if "step" in times else "/api/v1/query"
        return parse_query_result(self._get(path, query=query, **times), self.where)

    def _names(self) -> list[str]:
        text = self._get("/api/v1/label/__name__/values")
        try:
            return [name for name in json.loads(text)["data"] if re.fullmatch(r"[\w.]+", name)]
        except (ValueError, KeyError, TypeError):
            raise DsimError(f"{self.where}: does not answer as Prometheus does; give the address of its API") from None

    def counted(self, since_s: float) -> Iterator[SeriesIncrease]:
        """Sums are the server's work. Rates are those of the time for which it has data. Raises: DsimError."""
        self.names = self._names()
        metrics = {name: of for name in self.names if (of := families.classify_metric(name))}
        end_s = self.now_s or max((of.last for of in self._ask("vector(time())")), default=0.0) // 1.0
        wanted = families.application_metrics(metrics.values())
        counters = {of.family: name for name, of in metrics.items() if of.piece in ("count", "failed") and of in wanted}
        spans_s = {family: self._span_s(_selector(name), since_s, end_s) for family, name in counters.items()}
        for name, metric in metrics.items():
            if span_s := spans_s.get(metric.family):
                yield from self._of_name(_selector(name), metric, *span_s)

    def machines(self) -> Scrape:
        """Return the current series that tell the cores of machines. Raises: DsimError."""
        asked = [name for name in families.MACHINE_CORES if name in self.names]
        found = [series for name in asked for series in self._ask(f'{name}{{mode=~"idle|"}}')]
        return Scrape(self.where, found, None, is_query=True)

    def _span_s(self, selector: str, since_s: float, end_s: float) -> tuple[float, float] | None:
        """From when to when there is data; asked again in smaller steps if that is only at the end."""
        step_s = max(since_s // 500, 1.0)
        found = self._ask(f"count({selector})", start=end_s - since_s // step_s * step_s, end=end_s, step=step_s)
        times_s = [at for of in found for at in of.points]
        if times_s and step_s > 1.0 and (needed_s := end_s - min(times_s) + step_s) < since_s / 10.0:
            return self._span_s(selector, needed_s, end_s)
        return (min(times_s), max(times_s)) if len(times_s) > 1 else None

    def _of_name(self, selector: str, metric: Metric, start_s: float, end_s: float) -> Iterator[SeriesIncrease]:
        is_cpu, length_s = metric.kind == "cpu", end_s - start_s
        more = (*families.INSTANCE[1:4], *(_CPU_LABELS if is_cpu else ()))
        by, window = ", ".join((*families.READ, *more, "le", "quantile")), f"{selector}[{length_s:.0f}s]"
        if metric.piece == "quantile":
            for of in self._ask(f"avg by ({by}) ({selector} > 0)", time=end_s):
                yield from [SeriesIncrease(metric, of.labels, self.where, of.last)] * ("quantile" in of.labels)
            return
        courses = self._courses(selector, by, start_s, end_s) if metric.piece == "count" else {}
        for of in self._ask(f"sum by ({by}) (increase({window}))", time=end_s):
            labels = of.labels if is_cpu else families.without_instance(of.labels)
            yield SeriesIncrease(metric, labels, self.where, of.last, of.last / length_s, courses.get(of.key))
        if metric.piece == "count" and not is_cpu:  # with nothing counted: they tell the instances that run now
            for of in self._ask(f"count by ({by}, instance) ({selector})", time=end_s):
                yield SeriesIncrease(metric, of.labels, self.where, 0.0, 0.0)

    def _courses(
        self, selector: str, by: str, start_s: float, end_s: float
    ) -> dict[object, tuple[np.ndarray, np.ndarray]]:
        step_s = max((end_s - start_s) // STEPS, LEAST_STEP_S)
        edges = end_s - step_s * np.arange((end_s - start_s) // step_s, -1.0, -1.0)
        if len(edges) < 4:
            return {}
        query = f"sum by ({by}) (rate({selector}[{step_s:.0f}s]))"
        found = self._ask(query, start=float(edges[1]), end=end_s, step=step_s)
        return {of.key: (edges, np.array([of.points.get(at, 0.0) for at in edges[1:].tolist()])) for of in found}


def _selector(name: str) -> str:
    return f'{{__name__="{name}"}}'
