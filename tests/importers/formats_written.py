"""Write the same requests in each format that has a row for every request: 100 a second, of which every tenth fails."""

import json
import struct
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

EPOCH_MS = 1_790_000_000_000


class Request(NamedTuple):
    number: int
    start_ms: int
    latency_ms: int
    status: int

    def time(self, *, at_end: bool = False, layout: str = "%Y-%m-%dT%H:%M:%S.%fZ") -> str:
        return datetime.fromtimestamp((self.start_ms + (self.latency_ms if at_end else 0)) / 1e3, UTC).strftime(layout)

    @property
    def seconds(self) -> str:
        return f"{self.latency_ms / 1e3:.3f}"

    @property
    def success(self) -> str:
        return "true" if self.status == 200 else "false"

    @property
    def path(self) -> str:
        return f"/{('items', 'carts', 'users')[self.number % 3]}/{self.number}"


def requests(count: int) -> Iterator[Request]:
    """Yield requests with a mean latency of 45 ms."""
    return (Request(n, EPOCH_MS + 10 * n, 15 + 37 * n % 61, 200 if n % 10 else 500) for n in range(count))


def _combined(request: Request) -> str:
    """Return a line in nginx's `combined` format."""
    date = request.time(layout=_CLF)
    return f'192.0.2.1 - - [{date} +0000] "GET {request.path} HTTP/1.1" {request.status} 5 "-" "{_BROWSER}"'


_BROWSER = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
_CLF = "%d/%b/%Y:%H:%M:%S"
LOAD_TESTS: dict[str, tuple[str, Callable[[Request], str]]] = {
    "gatling": (
        "RUN\tShop\tshop\t1790000000000\t \t3.9.5\n",
        lambda r: f"REQUEST\t\thome\t{r.start_ms}\t{r.start_ms + r.latency_ms}\t{'OK' if r.status == 200 else 'KO'}\t ",
    ),
    "hey": (
        "response-time,DNS+dialup,DNS,Request-write,Response-delay,Response-read,status-code,offset\n",
        lambda r: f"{r.seconds}0,0.0000,0.0000,0.0000,{r.seconds}0,0.0001,{r.status},{r.number / 100:.4f}",
    ),
    "jmeter-csv": (
        "timeStamp,elapsed,label,responseCode,responseMessage,threadName,dataType,success,bytes,URL,Latency\n",
        lambda r: f"{r.start_ms},{r.latency_ms},home,{r.status},OK,Users 1-1,text,{r.success},512,http://shop/,9",
    ),
    "jmeter-xml": (
        '<testResults version="1.2">\n',
        lambda r: f'<httpSample t="{r.latency_ms}" ts="{r.start_ms}" s="{r.success}" lb="home" rm="OK"/>',
    ),
    "k6-json": (
        "",
        lambda r: json.dumps(
            {
                "metric": "http_req_duration",
                "type": "Point",
                "data": {
                    "time": r.time(at_end=True),
                    "value": r.latency_ms,
                    "tags": {"status": str(r.status), "url": r.path},
                },
            }
        ),
    ),
    "k6-csv": (
        "metric_name,timestamp,metric_value,expected_response,status,url\n",
        lambda r: f"http_req_duration,{r.start_ms + r.latency_ms},{r.latency_ms},{r.success},{r.status},{r.path}",
    ),
    "vegeta-csv": ("", lambda r: f"{r.start_ms}000000,{r.status},{r.latency_ms}000000,0,512,,,,{r.number}"),
    "vegeta-json": (
        "",
        lambda r: json.dumps(
            {"seq": r.number, "code": r.status, "timestamp": r.time(), "latency": r.latency_ms * 10**6, "bytes_out": 0}
        ),
    ),
    "plain": ("time,latency_ms,status\n", lambda r: f"{r.time()},{r.latency_ms},{r.status}"),
}
LOGS: dict[str, Callable[[Request], str]] = {
    "alb": lambda r: (
        f"https {r.time(at_end=True)} app/shop/1 192.0.2.1:1 10.0.0.{r.number % 2}:80 0.000 {r.seconds} 0.000 "
        f'{r.status} {r.status} 34 366 "GET https://shop.example:443{r.path} HTTP/1.1" "curl" - - '
        f'arn:aws:elasticloadbalancing:eu-west-1:1:targetgroup/web/7 "Root=1" "-" "-" 0 {r.time()} "forward"'
    ),
    "elb": lambda r: (
        f"{r.time()} shop 192.0.2.1:1 10.0.0.1:80 0.00004 {r.seconds} 0.00002 {r.status} {r.status} 0 29 "
        f'"GET http://shop.example:80{r.path} HTTP/1.1" "curl" - -'
    ),
    "caddy": lambda r: json.dumps(
        {
            "ts": (r.start_ms + r.latency_ms) / 1e3,
            "logger": "http.log.access.log0",
            "request": {"method": "GET", "uri": r.path, "headers": {"User-Agent": ["curl"], "Accept": ["*/*"]}},
            "duration": r.latency_ms / 1e3,
            "status": r.status,
        }
    ),
    "envoy": lambda r: (
        f'[{r.time()}] "GET {r.path} HTTP/2" {r.status} - 30 900 {r.latency_ms} 3 "-" "curl" "id" "web" "10.0.0.5:80"'
    ),
    "envoy-json": lambda r: json.dumps(
        {
            "start_time": r.time(),
            "method": "GET",
            "path": r.path,
            "response_code": r.status,
            "response_flags": "-",
            "duration": r.latency_ms,
            "upstream_host": "10.0.0.5:80",
        }
    ),
    "haproxy": lambda r: (
        f"192.0.2.1:1 [{r.time(layout=_CLF)}.{r.start_ms % 1000:03}] in web/a 0/0/0/9/{r.latency_ms} {r.status} 27 "
        f'- - ---- 1/1/1/1/0 0/0 "GET {r.path} HTTP/1.1"'
    ),
    "haproxy-clf": lambda r: (
        f'192.0.2.1 - - [{r.time(layout=_CLF)} +0000] "GET {r.path} HTTP/1.1" {r.status} 27 "" "" 1 000 "in" "web" '
        f'"a" 0 0 0 9 {r.latency_ms} ---- 1 1 1 1 0 0 0 "" ""'
    ),
    "nginx": lambda r: (
        f'192.0.2.1 - - [{r.time(layout=_CLF)} +0000] "GET {r.path} HTTP/1.1" {r.status} 5 "-" "curl" '
        f"{r.seconds} {r.seconds}"
    ),
    "nginx-json": lambda r: json.dumps(
        {
            "time": r.time(at_end=True),
            "request": f"GET {r.path} HTTP/1.1",
            "status": r.status,
            "request_time": r.seconds,
            "upstream_response_time": r.seconds,
        }
    ),
    "traefik": lambda r: json.dumps(
        {
            "StartUTC": r.time(),
            "RequestMethod": "GET",
            "RequestPath": r.path,
            "DownstreamStatus": r.status,
            "Duration": r.latency_ms * 10**6,
            "ServiceName": "web@docker",
            "ServiceAddr": "10.0.0.5:80",
        }
    ),
    "traefik-text": lambda r: f'{_combined(r)} {r.number} "web@docker" "http://10.0.0.5:80" {r.latency_ms}ms',
    "ingress-nginx": lambda r: (
        f"{_combined(r)} 90 {r.seconds} [default-web-80] [] 10.0.0.5:80 5 {r.seconds} {r.status} {r.number:032x}"
    ),
    "istio": lambda r: (
        f'[{r.time()}] "GET {r.path} HTTP/1.1" {r.status} - via_upstream - "-" 0 900 {r.latency_ms} 3 "-" "{_BROWSER}" '
        f'"{r.number:032x}" "web" "10.0.0.5:80" outbound|80||web.default.svc.cluster.local 10.0.0.4:1 10.96.0.1:80 '
        "10.0.0.4:2 - default"
    ),
    "caddy-console": lambda r: (
        f"{r.time(at_end=True, layout='%Y/%m/%d %H:%M:%S.%f')}\tINFO\thttp.log.access\thandled request\t"
        + json.dumps({"request": {"method": "GET", "uri": r.path}, "duration": r.latency_ms / 1e3, "status": r.status})
    ),
    "custom-json": lambda r: json.dumps(
        {"time": r.time(at_end=True), "method": "GET", "path": r.path, "status": r.status, "duration_ms": r.latency_ms}
    ),
    "custom-text": lambda r: f"192.0.2.1|{r.time(layout=_CLF)} +0000|GET {r.path} HTTP/1.1|{r.status}|5|{r.seconds}",
    "nginx-docker": lambda r: json.dumps(
        {"log": f"{_combined(r)} {r.seconds}\n", "stream": "stdout", "time": r.time()}
    ),
}
LOG_FORMATS = {
    "nginx-format": '$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" '
    '"$http_user_agent" $request_time $upstream_response_time',
    "haproxy-format": "%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq "
    "%hr %hs %{+Q}r",
}
"""The `--log-format` of two of the logs."""
BINARY = "gatling-binary"


def write_requests(name: str, count: int, file: Path) -> Path:
    with file.open("wb") as out:
        if name == BINARY:
            out.write(b"\0\0\0\0\x063.13.1\0\0\0\0\x04Shop\0" + struct.pack(">qiii", EPOCH_MS, 0, 0, 0))
            out.writelines(
                struct.pack(">biiii?i", 1, 0, -1, 10 * r.number, 10 * r.number + r.latency_ms, r.status == 200, -2)
                for r in requests(count)
            )
        else:
            header, row = LOAD_TESTS.get(name) or ("", LOGS[name])
            out.write(header.encode())
            out.writelines(f"{row(request)}\n".encode() for request in requests(count))
    return file
