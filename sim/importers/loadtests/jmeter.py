"""Read the results of Apache JMeter (JTL) as CSV, or as XML.

Sources: the sample attributes in "Listeners" of JMeter's user manual (XML format 2.1), and `jmeter.properties`, whose
`sampleresult.timestamp.start=true` stamps a sample with its start. `elapsed` is the response time; `Latency` is only
the time to the first byte. With the number of active threads a test is closed, and otherwise it is taken as open.
"""

from __future__ import annotations

import re
from array import array
from collections.abc import Sequence
from itertools import chain
from xml.parsers import expat

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests._rows import DroppedRows, Text, text_chunks, with_notes
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.stage import Stage
from sim.importers.loadtests.table import CsvTable, _read_batches, find_header

_SUMS = "transactions that sum up other rows"
_DEBUG_ROWS = "debug samplers, which send no request"
_DEBUG_LABEL = re.compile(r"\bDebug ?(Sampler|PostProcessor)\b", re.IGNORECASE)
_SUB_RESULT = re.compile(r"(.*)-\d+")
_TRANSACTION = "Number of samples in transaction"
_DEFAULT_HEADER = (
    "timeStamp,elapsed,label,responseCode,responseMessage,threadName,dataType,success,failureMessage,bytes,sentBytes,"
    "grpThreads,allThreads,URL,Latency,IdleTime,Connect\n"
)
_CELL = r'(?:"(?:[^"]|"")*"|[^",\n]*),'
_DEFAULT_ROW = re.compile(rf"\s*\d{{13}},\d+,(?:{_CELL}){{5}}(?:true|false),{_CELL}(?:\d+,){{4}}{_CELL}\d+,\d+,\d+\s")
"""A row with the default columns. A file that starts with one needs no header."""
_SHORT_ROW = re.compile(rf"\s*\d{{13}},\d+,((?:{_CELL}){{1,5}})(?:true|false)((?:,.*)?)[ \t]*$", re.MULTILINE)
_CONTROL_CHARACTER = re.compile(r"&#(?:x[0-9a-fA-F]+|[0-9]+);|[\x00-\x08\x0b\x0c\x0e-\x1f]")
"""JMeter writes response bodies with characters that XML 1.0 forbids."""


def _missing_header(head: str) -> str:
    """Return the header of a file that lacks one, or "". Columns can be switched off, but their order is fixed."""
    if _DEFAULT_ROW.match(head):
        return _DEFAULT_HEADER
    if not (row := _SHORT_ROW.match(head)):
        return ""
    before, after = len(re.findall(_CELL, row[1])), len(re.findall(_CELL, f"{row[2]},")) - 1
    return ",".join([*_DEFAULT_HEADER.split(",")[: 2 + before], "success", *(f"other{n}" for n in range(after))]) + "\n"


def is_csv(head: str) -> bool:
    """Return whether a file begins like a JTL file in CSV."""
    return find_header(head, _is_header) is not None or bool(_missing_header(head))


def is_xml(head: str) -> bool:
    """Return whether a file begins like a JTL file in XML."""
    return head.lstrip().startswith("<") and "<testResults" in head[:1000]


def _is_header(keys: Sequence[str]) -> bool:
    return bool({"time_stamp", "timestamp"} & set(keys)) and {"elapsed", "label", "success"} <= set(keys)


def read_csv(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) of a JMeter result file (JTL) in CSV."""
    dropped, labels = DroppedRows(), dict[str, int]()
    chunks = text_chunks(text)
    first = next(chunks, "")
    text = chain([_missing_header(first) + first], chunks)
    batches = [_csv_columns(table, labels) for table in _read_batches(text, _is_header, dropped)]
    start_s, latency_s, is_ok, users, label, is_transaction, lacks_url = map(np.concatenate, zip(*batches, strict=True))
    del batches
    is_transaction &= not is_transaction.all()
    parents = {name for name in labels if f"{name}-0" in labels}
    is_child = np.array([bool((found := _SUB_RESULT.fullmatch(name)) and found[1] in parents) for name in labels])[
        label
    ]
    dropped.update(
        {_SUMS: int(is_transaction.sum()), "sub-results of other rows": int((is_child & ~is_transaction).sum())}
    )
    is_request = ~is_transaction & ~is_child
    is_debug = is_request & (np.array([bool(_DEBUG_LABEL.search(name)) for name in labels])[label])
    dropped[_DEBUG_ROWS] += int(is_debug.sum())
    requests = LoadTestRequests(start_s, latency_s, is_ok, users if users.any() else None)
    is_request &= ~is_debug
    stages = dropped.report(cut_into_stages(requests.select_rows(is_request), source), source)
    if 0 < (count := int((is_request & lacks_url).sum())) < is_request.sum():
        return with_notes(
            stages, f"Rows of {source} without a URL count as requests: {count:,}. Remove those of scripts."
        )
    return stages


def _csv_columns(table: CsvTable, labels: dict[str, int]) -> tuple[np.ndarray, ...]:
    """Return each row's start, latency, success, threads, number in `labels`, whether it is a transaction, and whether
    it lacks a URL."""
    success = [cell.lower() for cell in table.column_text("success")]
    if (wrong := next((row for row, cell in enumerate(success) if cell not in ("true", "false")), None)) is not None:
        raise table.cell_error("success", wrong, "must be true or false")
    threads = next((key for key in ("all_threads", "allthreads") if key in table), None)
    message_key = next((key for key in ("response_message", "responsemessage") if key in table), None)
    messages = table.column_text(message_key) if message_key else [""] * len(success)
    is_transaction = [message.startswith(_TRANSACTION) for message in messages]
    names = ("" if is_sum else name for name, is_sum in zip(table.column_text("label"), is_transaction, strict=True))
    return (
        table.time_column_s("time_stamp" if "time_stamp" in table else "timestamp", 1e-3),
        table.numeric_column("elapsed", 1e-3, is_required=True),
        np.array(success) == "true",
        table.numeric_column(threads, is_required=True) if threads else np.zeros(len(success)),
        np.array([labels.setdefault(name, len(labels)) for name in names], np.int32),
        np.array(is_transaction),
        np.array([url == "null" for url in table.column_text("url")] if "url" in table else [False] * len(success)),
    )


class _XmlSamples:
    """Collects requests, also from within transactions. Samples nested in a request are part of that request."""

    def __init__(self) -> None:
        self.requests, self.transactions = array("d"), array("d")
        self._depth_in_request = self.debug_count = self.ambiguous_count = 0
        self._may_be_transaction = False
        """Whether the open sample has no message, so that only samples within it can show a transaction."""

    def start(self, name: str, attributes: dict[str, str]) -> None:
        if self._depth_in_request == 1 and self._may_be_transaction and name in ("httpSample", "sample"):
            self.transactions.extend(self.requests[-4:])
            del self.requests[-4:]
            self.ambiguous_count -= 1
            self._depth_in_request = 0
        if self._depth_in_request:
            self._depth_in_request += 1
        elif name == "sample" and _DEBUG_LABEL.search(attributes.get("lb", "")):
            self._depth_in_request, self._may_be_transaction = 1, False
            self.debug_count += 1
        elif name in ("httpSample", "sample"):
            is_transaction = attributes.get("rm", "").startswith(_TRANSACTION)
            self._depth_in_request = 0 if is_transaction else 1
            self._may_be_transaction = name == "sample" and not attributes.get("rm")
            self.ambiguous_count += self._may_be_transaction
            (self.transactions if is_transaction else self.requests).extend(
                (
                    float(attributes["ts"]) / 1000.0,
                    float(attributes["t"]) / 1000.0,
                    attributes.get("s") != "false",
                    float(attributes.get("na", 0)),
                )
            )

    def end(self, name: str) -> None:
        self._depth_in_request = max(self._depth_in_request - 1, 0)


def _refuse_doctype(*declaration: object) -> None:
    raise DsimError("has a DOCTYPE, which JMeter does not write; give the file as JMeter wrote it")


def read_xml(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) of a JMeter result file in XML."""
    samples, parser, last = _XmlSamples(), expat.ParserCreate(), ""
    parser.StartElementHandler, parser.EndElementHandler = samples.start, samples.end
    parser.StartDoctypeDeclHandler = _refuse_doctype
    try:
        for chunk in text_chunks(text):
            # The last tag is missing while JMeter runs.
            parser.Parse(_CONTROL_CHARACTER.sub("", chunk if last else chunk.lstrip()), False)
            last = chunk.rstrip()[-1:] or last
    except expat.ExpatError as error:
        raise DsimError(f"is not valid XML ({error})") from None
    dropped = DroppedRows(
        {
            _SUMS: len(samples.transactions) // 4 if samples.requests else 0,
            _DEBUG_ROWS: samples.debug_count,
            "cut short at the end of the file": int(last != ">"),
        }
    )
    start_s, latency_s, is_ok, users = np.frombuffer(samples.requests or samples.transactions).reshape(-1, 4).T
    requests = LoadTestRequests(start_s, latency_s, is_ok > 0.0, users if users.any() else None)
    stages = dropped.report(cut_into_stages(requests, source), source)
    if 0 < samples.ambiguous_count < len(start_s):
        return with_notes(
            stages,
            f"Samples of {source} that are not HTTP and have no message count as requests: "
            f"{samples.ambiguous_count:,}. Remove those of transactions and scripts.",
        )
    return stages
