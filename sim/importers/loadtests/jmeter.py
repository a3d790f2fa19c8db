"""Read the results of Apache JMeter (JTL) as CSV, or as XML.

Sources: the sample attributes in "Listeners" of JMeter's user manual (XML format 2.1), and `jmeter.properties`, whose
`sampleresult.timestamp.start=true` stamps a sample with its start. `elapsed` is the response time; `Latency` is only
the time to the first byte. With the number of active threads a test is closed, and otherwise it is taken as open.
"""

import re
from array import array
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from itertools import chain
from typing import NamedTuple
from xml.parsers import expat

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.jmeter_transactions import find_transactions
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.rows import DroppedRows, Text, text_chunks, with_notes
from sim.importers.loadtests.stage import Stage
from sim.importers.loadtests.table import CsvTable, find_header, read_batches

_SUMS = "transactions that sum up other rows"
_ONLY_TRANSACTIONS = "{} has only transactions, so each counts as one request, with any pauses that its time includes."
_DEBUG_ROWS = "debug samplers, which send no request"
_DEBUG_LABEL = re.compile(r"\bDebug ?(Sampler|PostProcessor)\b", re.IGNORECASE)
_THREAD_NAME = re.compile(r' \d+-\d+"?,$')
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
_CHARACTER_REFERENCE = re.compile(r"&#(?:x[0-9a-fA-F]+|[0-9]+);")
_CONTROL_CHARACTERS = [chr(code) for code in range(32) if chr(code) not in "\t\n\r"]
"""JMeter writes response bodies with characters that XML 1.0 forbids."""


def _missing_header(head: str) -> str:
    """Return the header of a file that lacks one, or "". Columns can be switched off, but their order is fixed."""
    if _DEFAULT_ROW.match(head):
        return _DEFAULT_HEADER
    if not (row := _SHORT_ROW.match(head)):
        return ""
    cells, after = re.findall(_CELL, row[1]), len(re.findall(_CELL, f"{row[2]},")) - 1
    names = _DEFAULT_HEADER.split(",")[: 2 + len(cells)]
    if 1 < len(cells) < 5 and (found := [n for n in (-2, -1) if -n < len(cells) and _THREAD_NAME.search(cells[n])]):
        names[found[0] :] = ["threadName", "dataType"][: -found[0]]
    return ",".join([*names, "success", *(f"other{n}" for n in range(after))]) + "\n"


def is_csv(head: str) -> bool:
    """Return whether a file begins like a JTL file in CSV."""
    return find_header(head, _is_header) is not None or bool(_missing_header(head))


def is_xml(head: str) -> bool:
    """Return whether a file begins like a JTL file in XML."""
    return head.lstrip().startswith("<") and "<testResults" in head[:1000]


def _is_header(keys: Sequence[str]) -> bool:
    return bool({"time_stamp", "timestamp"} & set(keys)) and {"elapsed", "label", "success"} <= set(keys)


class _CsvRows(NamedTuple):
    """The columns of a CSV file. Labels and thread names are numbered; thread 0 is unknown."""

    start_s: np.ndarray
    latency_s: np.ndarray
    idle_s: np.ndarray
    is_ok: np.ndarray
    users: np.ndarray
    label: np.ndarray
    thread: np.ndarray
    is_transaction: np.ndarray
    may_be_transaction: np.ndarray
    """Whether a row has no message, no URL and no data type."""
    lacks_url: np.ndarray
    is_rate_limited: np.ndarray


def read_csv(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) of a JMeter result file (JTL) in CSV."""
    dropped, labels, threads = DroppedRows(), dict[str, int](), {"": 0}
    chunks = text_chunks(text)
    first = next(chunks, "")
    text = chain([_missing_header(first) + first], chunks)
    batches = (_csv_columns(table, labels, threads) for table in read_batches(text, _is_header, dropped))
    rows = _CsvRows(*map(np.concatenate, zip(*batches, strict=True)))
    is_request = _select_requests(rows, labels, dropped)
    notes = list(_ambiguity_notes(rows, is_request, any(labels), source))
    requests = LoadTestRequests(rows.start_s, rows.latency_s, rows.is_ok, rows.users if rows.users.any() else None)
    rejected = rows.is_rate_limited[is_request].sum()
    del rows
    requests = requests.select_rows(is_request)
    stages = mark_rate_limited(cut_into_stages(requests, source), rejected)
    return with_notes(dropped.report(stages, source), *notes)


def _select_requests(rows: _CsvRows, labels: dict[str, int], dropped: DroppedRows) -> np.ndarray:
    """Return which rows are requests, and count the others in `dropped`."""
    parents = {name for name in labels if f"{name}-0" in labels}
    children = [bool((found := _SUB_RESULT.fullmatch(name)) and found[1] in parents) for name in labels]
    is_request = np.ones(len(rows.label), bool)
    for reason, is_dropped in (
        (_SUMS, rows.is_transaction & ~rows.is_transaction.all()),
        ("sub-results of other rows", np.array(children)[rows.label]),
        (_DEBUG_ROWS, np.array([bool(_DEBUG_LABEL.search(name)) for name in labels])[rows.label]),
    ):
        dropped[reason] += int((is_request & is_dropped).sum())
        is_request &= ~is_dropped
    if (is_candidate := is_request & rows.may_be_transaction).any() and rows.thread.any():
        elapsed_s = np.where(is_request & (rows.thread > 0), rows.latency_s, 0.0)
        is_transaction = find_transactions(rows.start_s, elapsed_s, rows.idle_s, rows.thread, rows.label, is_candidate)
        dropped["probably transactions, since they enclose other rows of their thread"] += int(is_transaction.sum())
        is_request &= ~is_transaction
    return is_request


def _ambiguity_notes(rows: _CsvRows, is_request: np.ndarray, has_labels: bool, source: str) -> Iterator[str]:
    """Report rows that count as requests but may be something else."""
    is_one_sampler = has_labels and len(np.unique(rows.label[is_request])) == 1
    if rows.is_transaction.all():
        yield _ONLY_TRANSACTIONS.format(source)
    elif 0 < (count := int((is_request & rows.lacks_url).sum())) < is_request.sum():
        yield f"Rows of {source} without a URL count as requests: {count:,}. Remove those of scripts."
    elif (count := int((is_request & rows.may_be_transaction).sum())) and not is_one_sampler:
        yield (
            f"Rows of {source} without a response message or URL count as requests, but may be transactions: "
            f"{count:,}. If the test plan has transaction controllers, save response messages."
        )


def _csv_columns(table: CsvTable, labels: dict[str, int], threads: dict[str, int]) -> _CsvRows:
    """Return the columns of a batch of rows. New names are added to `labels` and `threads`."""
    success = table.column_text("success")
    if wrong := [cell for cell in dict.fromkeys(success) if cell.lower() not in ("true", "false")]:
        raise table.cell_error("success", success.index(wrong[0]), "must be true or false")
    messages, urls = _optional_text(table, "response_message"), _optional_text(table, "url")
    is_transaction = _map_cells(lambda message: message.startswith(_TRANSACTION), messages)
    names = table.column_text("label")
    for row in np.flatnonzero(is_transaction):
        names[row] = ""
    is_bare, thread = np.zeros(len(success), bool), np.zeros(len(success), np.int32)
    if not all(messages):  # most files have messages, and are read faster without these columns
        details = zip(messages, _optional_text(table, "data_type"), urls, strict=True)
        is_bare[:] = [not (message or data_type) and url in ("", "null") for message, data_type, url in details]
        thread[:] = [threads.setdefault(name, len(threads)) for name in _optional_text(table, "thread_name")]
    users, idle, zeros = _find_column(table, "all_threads"), _find_column(table, "idle_time"), np.zeros(len(success))
    return _CsvRows(
        start_s=table.time_column_s(_find_column(table, "time_stamp"), 1e-3),
        latency_s=table.numeric_column("elapsed", 1e-3, is_required=True),
        idle_s=np.nan_to_num(table.numeric_column(idle, 1e-3)) if idle and is_bare.any() else zeros,
        is_ok=_map_cells(lambda cell: cell.lower() == "true", success),
        users=table.numeric_column(users, is_required=True) if users else zeros,
        label=_map_cells(lambda name: labels.setdefault(name, len(labels)), names, np.int32),
        thread=thread,
        is_transaction=is_transaction,
        may_be_transaction=is_bare,
        lacks_url=np.array([url == "null" for url in urls]),
        is_rate_limited=_map_cells("429".__eq__, _optional_text(table, "response_code")),
    )


def _map_cells(convert: Callable[[str], int], cells: Sequence[str], dtype: type = bool) -> np.ndarray:
    """Return a column as an array. Each distinct cell is converted once, in the order of the rows."""
    return np.fromiter(map(cache(convert), cells), dtype, len(cells))


def _optional_text(table: CsvTable, name: str) -> Sequence[str]:
    return table.column_text(key) if (key := _find_column(table, name)) else [""] * len(table.rows)


def _find_column(table: CsvTable, name: str) -> str:
    """Return the key of a column, which has no underscore if the header is all in one case; "" if it is absent."""
    return next((key for key in (name, name.replace("_", "")) if key in table), "")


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
            (self.transactions if is_transaction else self.requests).fromlist(
                [
                    float(attributes["ts"]) / 1000.0,
                    float(attributes["t"]) / 1000.0,
                    attributes.get("s") != "false",
                    float(attributes.get("na", 0)),
                ]
            )

    def end(self, name: str) -> None:
        if self._depth_in_request:
            self._depth_in_request -= 1


def _without_control_characters(text: str) -> str:
    text = _CHARACTER_REFERENCE.sub("", text)
    for character in _CONTROL_CHARACTERS:  # These searches are faster than one for a character class.
        if character in text:
            text = text.replace(character, "")
    return text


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
            parser.Parse(_without_control_characters(chunk if last else chunk.lstrip()), False)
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
    if not samples.requests:
        return with_notes(stages, _ONLY_TRANSACTIONS.format(source))
    if 0 < samples.ambiguous_count < len(start_s):
        return with_notes(
            stages,
            f"Samples of {source} that are not HTTP and have no message count as requests: "
            f"{samples.ambiguous_count:,}. Remove those of transactions and scripts.",
        )
    return stages
