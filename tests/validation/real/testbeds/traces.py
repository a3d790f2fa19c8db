"""Receive OTLP over HTTP, and write it as the OpenTelemetry Collector's file exporter does."""

import base64
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pyarrow as pa
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from tests.validation.real.testbeds.servers import LOOPBACK

EXPORT_DELAY_S = 7.0
"""The SDKs export a batch every 5 s."""


class Sink:
    """Keeps the messages undecoded while load runs, so that it takes little CPU time from the load generator."""

    def __init__(self) -> None:
        messages: list[bytes] = []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                messages.append(_body(self))
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: Any, **__: Any) -> None:
                """Log nothing."""

        self.messages, self.server = messages, ThreadingHTTPServer((LOOPBACK, 0), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def write(self, file: Path, start_s: float, end_s: float) -> None:
        """Write the spans that started between two Unix times."""
        with pa.CompressedOutputStream(str(file), "zstd") as output:
            for body in list(self.messages):
                message = MessageToDict(TracesData.FromString(body), use_integers_for_enums=True)
                scopes = [scope for batch in message.get("resourceSpans", ()) for scope in batch["scopeSpans"]]
                for scope in scopes:
                    spans = scope["spans"]
                    scope["spans"] = [
                        _in_hex(s) for s in spans if start_s <= int(s["startTimeUnixNano"]) / 1e9 <= end_s
                    ]
                if any(scope["spans"] for scope in scopes):
                    for batch in message["resourceSpans"]:
                        _anonymize(batch["resource"]["attributes"])
                    output.write(json.dumps(message, separators=(",", ":")).encode() + b"\n")


def _body(request: BaseHTTPRequestHandler) -> bytes:
    """Return the body of a request. The JavaScript SDK sends it in chunks."""
    if "Content-Length" in request.headers:
        return request.rfile.read(int(request.headers["Content-Length"]))
    chunks = []
    while size := int(request.rfile.readline(), 16):
        chunks.append(request.rfile.read(size + 2)[:-2])
    request.rfile.readline()
    return b"".join(chunks)


def _in_hex(span: dict[str, Any]) -> dict[str, Any]:
    """Return the span with ids in hex, where OTLP/JSON departs from Protobuf's base64."""
    return span | {
        key: base64.b64decode(span[key]).hex() for key in ("traceId", "spanId", "parentSpanId") if key in span
    }


def _anonymize(attributes: list[dict[str, Any]]) -> None:
    """Replace the name and the folders of the recording machine in resource attributes."""
    for attribute in attributes:
        for value in attribute["value"].get("arrayValue", {}).get("values", [attribute["value"]]):
            if attribute["key"] in ("host.name", "host.id"):
                value["stringValue"] = "testbed"
            elif value.get("stringValue", "").startswith("/"):
                value["stringValue"] = Path(value["stringValue"]).name
