"""Find out which columns of a latency table hold the senders, the receivers and the latencies."""

import re
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from sim.core.errors import DsimError
from sim.core.tables.files import pick_column
from sim.core.words import listed
from sim.model.network.geography import plain_name

if TYPE_CHECKING:
    import pandas as pd

MISSING = ("", "-", "--", "–", "—", "na", "n/a", "#n/a", "nan", "null", "none", "x", "*", "timeout", "lost")
END_WORDS = {
    "from": ("from|source|src", "origin|orig|sender|sending|client|local|start|probe"),
    "to": ("to|target|dst|destination", "dest|receiver|receiving|server|remote|end|peer"),
}
"""The words that mark the column of each end: first the usual ones, then those that may also name a place."""
PLACE = "(?:region|zone|az|city|location|loc|site|dc|datacenter|datacentre|pop|name|code)"
NUMBER = re.compile(r"[-+<>~≈]?\s*[.,]?\d[\d.,'’\s]*(?:e[-+]?\d+)?\s*(?:[nuµμm]?s|m?sec\w*|m\w+seconds?)?", re.I)
LATENCY = re.compile("latency|rtt|ping")
TYPICAL = re.compile(r"avg|average|mean|median|(?<!\d)50(?!\d)")
EXTREME = re.compile(r"min|max|best|worst|\b9\d")
DURATION = re.compile(r"delay|round ?trip|one ?way|duration|\bp \d|\b(?:[uµm]?s|millis\w*|seconds|time|value)\b")
OTHER_QUANTITY = re.compile(
    r"timestamp|std|mdev|jitter|bandwidth|bitrate|throughput|distance|bps|\b(?:date|id|index|unnamed|seq|n|num|count|"
    r"samples|pings|sent|received|packets|loss|lost|ttl|hops|sd|deviation|variance|bytes|size|km|miles|cost|price)\b"
)
QUANTITY = re.compile(r".*\b(?:latency|\w*rtt|ping|delay|avg|average|mean|median|min|max|mdev|ms|p \d+)\b.*")
EXACT_SENDERS, EXACT_RECEIVERS = ("from", "source", "src"), ("to", "destination", "target", "dst")
"""In the order of their precedence."""


class ColumnChoice(NamedTuple):
    """The columns that the scenario names."""

    sender: str | None = None
    receiver: str | None = None
    latency: str | None = None


class Columns(NamedTuple):
    """A matrix has no `receiver`: each of its `latencies` is named after one. Without `sender`, its rows are in the
    order of its columns."""

    sender: str | None
    receiver: str | None
    latencies: list[str]


def find_columns(frame: pd.DataFrame, path: Path, choice: ColumnChoice) -> Columns:
    """Return the columns to read. Raises: DsimError if several could be meant."""
    sender, receiver, latency = (name and pick_column(frame, path, name) for name in choice)
    cells = {name: {str(cell).strip() for cell in frame[name].dropna().unique()} for name in frame.columns}
    numeric = [name for name in cells if any(map(NUMBER.fullmatch, cells[name]))]
    texts = {
        name: set(map(plain_name, cells[name]))
        for name in cells
        if name not in numeric and any(cell[:1].isalpha() and cell.lower() not in MISSING for cell in cells[name])
    }
    sender = sender or _named_end("from", [name for name in cells if name != receiver], numeric, path)
    receiver = receiver or _named_end("to", [name for name in cells if name != sender], numeric, path)
    if receiver is None and (ends := _unnamed_ends(texts, numeric, sender)):
        sender, receiver = ends
    if not (sender or receiver or latency) and len(numeric) == len(cells) == len(frame):
        return Columns(None, None, numeric)
    first = next(iter(cells))
    is_numbered = receiver is None and not cells[first].isdisjoint(cells)
    sender = sender or (first if is_numbered else next((name for name in texts if name != receiver), first))
    others = [name for name in cells if name not in (sender, receiver)]
    with_digits = [name for name in others if name not in texts and any(re.search(r"\d", cell) for cell in cells[name])]
    if sender == receiver or plain_name(sender) in ("time", "timestamp", "date") or (latency and not receiver):
        advice = "name those of the two places as from_column and to_column, or for a matrix, remove column"
        raise DsimError(f"{path}: has the columns {listed(list(cells))}; {advice}")
    if receiver is None:
        return Columns(sender, None, with_digits)
    candidates = [name for name in with_digits if name in numeric or LATENCY.search(name.lower())]
    return Columns(sender, receiver, [latency or _latency_column(candidates or with_digits or others, path)])


def find_columns_by_exact_names(frame: pd.DataFrame) -> Columns | None:
    """Return the columns by the simpler rule of the releases before 0.5.0, or None if that rule finds none.

    The ends have one of a few exact names. The latencies are in the only other column with digits, or else in the only
    one of those that is named like a latency.
    """
    headers = {plain_name(name): name for name in frame.columns}
    sender = next((headers[name] for name in EXACT_SENDERS if name in headers), frame.columns[0])
    receiver = next((headers[name] for name in EXACT_RECEIVERS if name in headers), None)
    others = [name for name in frame.columns if name not in (sender, receiver)]
    latencies = [name for name in others if frame[name].astype(str).str.contains(r"\d").any()]
    if receiver is None:
        # A list of pairs under other headers also looks like a matrix, but none of its columns is a place.
        has_places = not all(QUANTITY.fullmatch(_words(name)) for name in latencies)
        return Columns(sender, None, latencies) if has_places else None
    if len(latencies) > 1:
        latencies = [name for name in latencies if LATENCY.search(name.lower())]
    return Columns(sender, receiver, latencies) if len(latencies) == 1 and sender != receiver else None


def _words(header: str) -> str:
    """Return a header as lower-case words: `avgRTT_p50` gives `avg rtt p 50`."""
    return " ".join(re.findall(r"[^\W\d_]+|\d+", re.sub("(?<=[a-z])(?=[A-Z])", " ", header))).lower()


def _named_end(key: str, headers: list[str], numeric: list[str], path: Path) -> str | None:
    """Return the column whose header names this end of a pair: `from` before `from_region` before `from_cloud`."""
    word = f"(?:{'|'.join(END_WORDS[key])})"
    opposite = END_WORDS["to" if key == "from" else "from"][0]
    named = [name for name in headers if name not in numeric and not re.search(rf"\b({opposite})\b", _words(name))]
    for matches in (
        *([name for name in headers if plain_name(name) == usual] for usual in END_WORDS[key][0].split("|")),
        [name for name in named if re.fullmatch(f"{PLACE}*{word}{PLACE}*", plain_name(name))],
        [name for name in named if re.search(rf"\b{word}\b", _words(name)) and not re.search("time|date", name, re.I)],
    ):
        if len(matches) > 1:
            raise _ambiguity(path, "senders" if key == "from" else "receivers", matches, f"{key}_column: {matches[0]}")
        if matches:
            return matches[0]
    return None


def _unnamed_ends(texts: dict[str, set[str]], numeric: list[str], sender: str | None) -> tuple[str, str] | None:
    """Return the two columns of places under other headers, such as `region1` and `region2`, or None for a matrix."""
    if any(plain_name(name) in places for name in numeric for places in texts.values()):
        return None
    pairs = [(sender, name) for name in texts if name != sender] if sender else list(combinations(texts, 2))
    shared = {(a, b): len(texts.get(a, set()) & texts[b]) for a, b in pairs}
    if any(shared.values()):
        return max(shared, key=shared.__getitem__)
    has_latency = any(re.search(r"latency|rtt|delay|\b(ping|ms|avg|mean|median)\b", _words(name)) for name in numeric)
    return pairs[0] if len(pairs) == 1 and has_latency else None


def _latency_column(headers: list[str], path: Path) -> str:
    if any(map(NUMBER.fullmatch, headers)):
        raise DsimError(f"{path}: has no header; add a first line such as from,to,rtt_ms")
    words = {name: _words(name) for name in headers}
    possible = [name for name in headers if not OTHER_QUANTITY.search(words[name].partition(" ms")[0])]
    named = [name for name in possible if LATENCY.search(words[name])]
    if len(named) == 1 and not EXTREME.search(words[named[0]]):
        return named[0]
    signs = LATENCY, TYPICAL, EXTREME, DURATION
    likely = [name for name in possible if any(sign.search(words[name]) for sign in signs)] or possible
    if not likely:
        advice = (
            f"if it is {listed(headers, 'or')}, write column: {headers[0]} beside the file's name" if headers else ""
        )
        raise DsimError(f"{path}: has no column of latencies; {advice or 'add one, such as rtt_ms'}")
    if len(likely) > 1:
        typical = next((name for name in likely if TYPICAL.search(words[name])), likely[0])
        raise _ambiguity(path, "latencies", likely, f"column: {typical}")
    return likely[0]


def _ambiguity(path: Path, role: str, headers: list[str], example: str) -> DsimError:
    advice = f"say which one beside the file's name, such as {example}"
    return DsimError(f"{path}: the {role} could be in the column {listed(headers, 'or')}; {advice}")
