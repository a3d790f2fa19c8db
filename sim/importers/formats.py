"""The input formats of `dsim fit`. This table drives detection, the help text, the manual and error messages.

A row names the functions of its module, which is imported only when files are read:

| kind | detector | reader |
| --- | --- | --- |
| load test | start of the file | (content, name) to stages |
| access log | fields of a JSON line; none for text | line or fields to `LineFields`, or None |
| trace | JSON object | (object, `SpanCollector`) |
| deployment | start of the file, or else `file_names` | paths to `SystemFacts` |

Within a kind, the first row that matches wins. Rows without functions need other files or options, and are read by
`fitting.inputs.sources`.
"""

import re
from collections.abc import Callable
from functools import cache
from importlib import import_module
from typing import Any, Literal, NamedTuple

from sim.core.errors import DsimError

KINDS = TRACE, DEPLOYMENT, METRICS, LOG, LOAD_TEST = "traces", "deployments", "metrics", "access logs", "load tests"


class UnrecognizedFileError(DsimError):
    """Raised for a file in none of the formats. Among several inputs, it is skipped with a note."""


class InputFormat(NamedTuple):
    """A format that dsim reads. `feed` is the form in which the reader of a load test gets the file."""

    kind: str
    tool: str
    variant: str
    module: str
    detector: str = ""
    reader: str = ""
    feed: Literal["text", "chunks", "bytes"] = "text"
    file_names: str = "$^"

    @property
    def name(self) -> str:
        return f"{self.tool} {self.variant}".strip()

    def function(self, name: str) -> Callable[..., Any]:
        function: Callable[..., Any] = getattr(import_module(f"sim.importers.{self.module}"), name)
        return function


class UnsupportedFormat(NamedTuple):
    """A format that is refused by its name. `pattern` is searched in the file's name, a line break, and its start."""

    name: str
    pattern: str
    advice: str


FORMATS = (
    InputFormat(TRACE, "OTLP", "JSON", "telemetry.formats", "_is_otlp", "_read_otlp"),
    InputFormat(TRACE, "OTLP", "Protocol Buffers", "telemetry.protobuf"),
    InputFormat(TRACE, "Jaeger", "JSON", "telemetry.formats", "_is_jaeger", "_read_jaeger"),
    InputFormat(TRACE, "Zipkin", "JSON of version 2", "telemetry.formats", "_is_zipkin", "_read_zipkin"),
    InputFormat(TRACE, "Tempo", "JSON", "telemetry.formats", "_is_otlp", "_read_otlp"),
    InputFormat(TRACE, "X-Ray", "`batch-get-traces`, segments", "telemetry.xray", "is_xray", "read_xray"),
    InputFormat(DEPLOYMENT, "Compose", "projects, Swarm stacks", "manifests.compose.reader"),
    InputFormat(DEPLOYMENT, "Kubernetes", "manifests", "manifests.kubernetes.reader"),
    InputFormat(
        DEPLOYMENT,
        "Terraform",
        "`terraform show -json`",
        "manifests.cloud.terraform",
        "is_terraform",
        "read_terraform",
    ),
    InputFormat(DEPLOYMENT, "ECS", "task definitions, services, scaling", "manifests.cloud.ecs", "is_ecs", "read_ecs"),
    InputFormat(
        DEPLOYMENT,
        "Procfile",
        "with `app.json`",
        "manifests.cloud.procfile",
        "is_procfile",
        "read_procfiles",
        file_names=r"(?i)procfile([.-].*)?|.*\.procfile",
    ),
    InputFormat(DEPLOYMENT, "nginx", "`nginx.conf`", "manifests.cloud.lone_proxy"),
    InputFormat(DEPLOYMENT, "HAProxy", "`haproxy.cfg`", "manifests.cloud.lone_proxy"),
    InputFormat(METRICS, "Prometheus", "scrapes, query results, a server", "monitoring.reading"),
    InputFormat(LOG, "HAProxy", "`option httplog`", "monitoring.haproxy", reader="parse_line"),
    InputFormat(LOG, "HAProxy", "`option httplog clf`", "monitoring.haproxy", reader="parse_clf_line"),
    InputFormat(LOG, "HAProxy", "`--log-format`", "monitoring.log_format.haproxy"),
    InputFormat(LOG, "Envoy, Istio", "text", "monitoring.lines", reader="_parse_envoy"),
    InputFormat(LOG, "Envoy, Istio", "JSON", "monitoring.json_layouts", "_is_envoy_json", "_parse_envoy_json"),
    InputFormat(LOG, "nginx", "`combined`, ingress-nginx, JSON", "monitoring.lines", reader="_parse_nginx"),
    InputFormat(LOG, "nginx", "`--log-format`", "monitoring.log_format.nginx"),
    InputFormat(LOG, "Traefik", "text, JSON", "monitoring.json_layouts", "_is_traefik_json", "_parse_traefik_json"),
    InputFormat(LOG, "Caddy", "JSON", "monitoring.caddy", "is_entry", "parse_entry"),
    InputFormat(LOG, "Caddy", "console", "monitoring.caddy", reader="parse_console_line"),
    InputFormat(LOG, "AWS load balancers", "Application, Classic", "monitoring.aws_elb", reader="parse_line"),
    InputFormat(LOAD_TEST, "k6", "JSON", "loadtests.k6", "is_json", "read_json", "chunks"),
    InputFormat(LOAD_TEST, "k6", "summary", "loadtests.k6_summary", "is_json", "read_json"),
    InputFormat(LOAD_TEST, "vegeta", "JSON", "loadtests.vegeta", "is_json", "read_json", "chunks"),
    InputFormat(LOAD_TEST, "vegeta", "report", "loadtests.vegeta", "is_json_report", "read_json_report"),
    InputFormat(LOAD_TEST, "JMeter", "XML", "loadtests.jmeter", "is_xml", "read_xml", "chunks"),
    InputFormat(
        LOAD_TEST, "Gatling", "simulation.log", "loadtests.gatling", "is_binary_log", "read_binary_log", "bytes"
    ),
    InputFormat(LOAD_TEST, "Gatling", "simulation.log", "loadtests.gatling", "is_text_log", "read_text_log", "chunks"),
    InputFormat(LOAD_TEST, "Gatling", "stats.json", "loadtests.gatling", "is_statistics", "read_statistics"),
    InputFormat(LOAD_TEST, "Gatling", "summary", "loadtests.gatling", "is_console", "read_console"),
    InputFormat(LOAD_TEST, "Artillery", "JSON", "loadtests.artillery", "is_json", "read_json"),
    InputFormat(LOAD_TEST, "Artillery", "terminal output", "loadtests.artillery", "is_text", "read_text"),
    InputFormat(LOAD_TEST, "hey", "summary", "loadtests.hey", "is_summary", "read_summary"),
    InputFormat(LOAD_TEST, "hey", "CSV", "loadtests.hey", "is_csv", "read_csv", "chunks"),
    InputFormat(LOAD_TEST, "k6", "summary", "loadtests.k6_summary", "is_text", "read_text"),
    InputFormat(LOAD_TEST, "wrk", "", "loadtests.wrk", "is_text", "read_text"),
    InputFormat(LOAD_TEST, "vegeta", "", "loadtests.vegeta", "is_binary", "refuse_binary"),
    InputFormat(LOAD_TEST, "vegeta", "report", "loadtests.vegeta", "is_text_report", "read_text_report"),
    InputFormat(LOAD_TEST, "vegeta", "CSV", "loadtests.vegeta", "is_csv", "read_csv", "chunks"),
    InputFormat(LOAD_TEST, "k6", "CSV", "loadtests.k6", "is_csv", "read_csv", "chunks"),
    InputFormat(LOAD_TEST, "Locust", "history", "loadtests.locust", "is_history", "read_history", "chunks"),
    InputFormat(LOAD_TEST, "Locust", "statistics", "loadtests.locust", "is_statistics", "read_statistics"),
    InputFormat(LOAD_TEST, "Locust", "errors", "loadtests.locust", "is_error_list", "_read_error_list"),
    InputFormat(LOAD_TEST, "JMeter", "CSV", "loadtests.jmeter", "is_csv", "read_csv", "chunks"),
    InputFormat(LOAD_TEST, "CSV", "of stages", "loadtests.plain_stages", "is_csv", "read_csv"),
    InputFormat(LOAD_TEST, "CSV", "of requests", "loadtests.plain_requests", "is_csv", "read_csv", "chunks"),
)
_AS_CSV = "write its figures as CSV with the header `rate,p50_ms,p99_ms,errors_pct`"
_AS_TRACES = "give traces or access logs of the running system"
_AS_OTLP = "export the traces as OTLP"
_BEHIND = "give the log of the proxy or server behind it"
UNSUPPORTED = (
    UnsupportedFormat(
        "Terraform source or a binary plan",
        r'\A.*(\.tf|\.tf\.json|\.tfvars|tfplan)$|^resource "\w+" "|"@module": ?"terraform|^Terraform will perform',
        "give the output of `terraform show -json`, or of `terraform show -json PLAN`",
    ),
    UnsupportedFormat("a CloudFormation or SAM template", r"AWSTemplateFormatVersion|\bType\W+AWS::\w+::", _AS_TRACES),
    UnsupportedFormat("a Serverless Framework file", r"\Aserverless\.ya?ml$", _AS_TRACES),
    UnsupportedFormat("a Bicep or ARM template", r"\A.*\.bicep$|deploymentTemplate\.json", _AS_TRACES),
    UnsupportedFormat("a Nomad job", r'^job "[^"]+" \{', _AS_TRACES),
    UnsupportedFormat("a Fly.io or Render file", r"\A(fly\.toml|render\.yaml)$", _AS_TRACES),
    UnsupportedFormat("a Dockerfile on its own", r"\A.*Dockerfile", "give the Compose file that builds it"),
    UnsupportedFormat(
        "a gateway's configuration on its own",
        r"\A(Caddyfile|(krakend|ocelot)\.json|(kong|envoy|traefik)\.ya?ml)",
        "give the Compose file that mounts it",
    ),
    UnsupportedFormat(
        "a load test's script",
        r"<jmeterTestPlan|from ['\"]k6|^from locust |^import (static )?io\.gatling|^ +arrivalRate:",
        "run it, and give its results",
    ),
    UnsupportedFormat("the output of ApacheBench", r"This is ApacheBench|^Concurrency Level:", _AS_CSV),
    UnsupportedFormat(
        "a part of wrk's output", r"Thread Stats +Avg +Stdev", "give it from the line `Running … test @` on"
    ),
    UnsupportedFormat("the output of Siege", r"^Transaction rate:", _AS_CSV),
    UnsupportedFormat("the output of oha", r'Summary:\s+Success rate:|"latencyPercentiles"', _AS_CSV),
    UnsupportedFormat("the output of autocannon", r'│ Req/Sec|"non2xx"', _AS_CSV),
    UnsupportedFormat("the output of bombardier", r"^Bombarding ", _AS_CSV),
    UnsupportedFormat("the output of Fortio", r'"RequestedQPS"|^Fortio \S+ running', _AS_CSV),
    UnsupportedFormat(
        "JMeter's summary or own log",
        r'"pct1ResTime"|^summary [+=] |INFO o\.a\.j\.',
        "give the JTL file of `jmeter -l`",
    ),
    UnsupportedFormat("Locust's terminal output", r"Name +# reqs +# fails", "give the files of `locust --csv`"),
    UnsupportedFormat("an HTML page", r"(?i)\A.*\n\s*<(!doctype html|html)", "give the data behind the report"),
    UnsupportedFormat("a browser's HAR file", r"\A.*\.har$", _AS_TRACES),
    UnsupportedFormat("a log of a Network Load Balancer", r"^tls \d\.\d \S+ net/", _BEHIND),
    UnsupportedFormat("a W3C log of CloudFront or IIS", r"^#Fields: date", _BEHIND),
    UnsupportedFormat("a log of Heroku's router", r"heroku\[router\]", _BEHIND),
    UnsupportedFormat(
        "a list of X-Ray summaries", r'"TraceSummaries"', "give the output of `aws xray batch-get-traces`"
    ),
    UnsupportedFormat("a dump of Envoy's configuration", r"envoy\.admin\.v\w+\.\w+ConfigDump", _AS_TRACES),
    UnsupportedFormat("a Chrome trace", r'"traceEvents"', _AS_OTLP),
)


@cache
def formats_of(kind: str) -> tuple[InputFormat, ...]:
    """Return the formats of one kind that have a reader, in the order of detection."""
    return tuple(row for row in FORMATS if row.kind == kind and row.reader)


@cache
def detectors_and_readers(kind: str) -> tuple[tuple[Callable[..., Any], Callable[..., Any]], ...]:
    return tuple((row.function(row.detector), row.function(row.reader)) for row in formats_of(kind) if row.detector)


def tool_names(kind: str) -> str:
    return ", ".join(dict.fromkeys(row.tool for row in FORMATS if row.kind == kind))


def all_inputs() -> str:
    """Return every kind of input with its tools, as part of a sentence."""
    *others, last = (f"{kind} ({tool_names(kind)})" for kind in KINDS)
    return f"{', '.join(others)} or {last}"


def unsupported_reason(file_name: str, head: str) -> str:
    """Return why a file of a known but unsupported format is refused and what to do; "" for any other file."""
    text = f"{file_name}\n{head[:8000]}"
    found = next((row for row in UNSUPPORTED if re.search(row.pattern, text, re.MULTILINE)), None)
    return f"is {found.name}, which dsim does not read; {found.advice}" if found else ""
