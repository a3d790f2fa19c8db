"""Read edge lists: lines such as `a b`, `a b 5ms` or `a b {'latency': '5ms'}`, or a table with a header."""

import ast
import csv
import re
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.encodings import decode_text
from sim.core.tables.cells import header_unit
from sim.model.network.other_tools import has_time_unit

if TYPE_CHECKING:
    import networkx as nx

_ENDS = frozenset((("from", "to"), ("source", "target"), ("src", "dst"), ("source", "destination")))
"""Accepted pairs of names for the first two columns (the two ends of an edge) of an edge list."""
_COMMENT = re.compile(r"(?<![,;|])#.*")
"""A `#` at the start of a cell is not a comment, but a value such as a spreadsheet's `#DIV/0!`."""
_NUMBER = re.compile(r"[-+]?[0-9.,]+(?:[eE][-+]?[0-9]+)?")
_TIME_COLUMN = re.compile(r"(latency|delay|jitter)[\s_(\[].*", re.IGNORECASE)


def read_edge_list(path: Path) -> nx.Graph:
    """Return the undirected graph of an edge list. Raises: ValueError, which names the line."""
    import networkx as nx

    stripped = (_COMMENT.sub("", line).strip() for line in decode_text(path.read_bytes()).splitlines())
    lines = {number: line for number, line in enumerate(stripped, 1) if line.strip(",;|\t ")}
    separator = _find_separator(list(lines.values()))
    rows = {number: _split(line, separator) for number, line in lines.items()}
    header = rows.pop(min(rows))[2:] if _has_header(list(rows.values())) else []
    graph = nx.Graph()
    for number, cells in rows.items():
        try:
            if len(cells) < 2 or not all(cells[:2]):
                raise ValueError("must have the two ends of an edge")
            attributes = _attributes(cells[2:], header)
            if graph.has_edge(*cells[:2]) and graph.edges[cells[0], cells[1]] != attributes:
                raise ValueError("an earlier line gives this edge other values, and each line is both directions")
        except ValueError as error:
            raise ValueError(f"line {number}: got {lines[number]}; {error}") from None
        graph.add_edges_from([(cells[0], cells[1], attributes)])
    return graph


def _find_separator(lines: list[str]) -> str | None:
    """Return the sign between the cells, or None for white space."""
    for sign in ",;|\t" if lines else ():
        if _has_header([_split(line, sign) for line in lines[:2]]) or all(_is_separator(sign, line) for line in lines):
            return sign
    return None


def _is_separator(sign: str, line: str) -> bool:
    """Return whether `sign` separates the two ends of an edge on this line, rather than being part of a name."""
    before = line.partition("{")[0]
    return sign in before and (
        len(before.split()) != 2 or f"{sign} " in before or sign == "\t" or _ends_in_time(before)
    )


def _ends_in_time(text: str) -> bool:
    """Return whether the only space of a line is that of a duration, as in `a,b,5 ms`."""
    return has_time_unit(f"1{text.split()[-1]}") and text.split()[0][-1].isdigit()


def _split(line: str, separator: str | None) -> list[str]:
    """Return the cells of a line. A mapping directly after the two ends is one cell."""
    cells = next(csv.reader([line], delimiter=separator, skipinitialspace=True)) if separator else line.split()
    if len(cells) > 2 and cells[2].lstrip().startswith("{") and line.endswith("}"):
        cells[2:] = [line[line.index("{") :]]
    return [cell.strip(" \"'") for cell in cells]


def _has_header(rows: list[list[str]]) -> bool:
    if len(rows) < 2:
        return False
    ends = {name for cells in rows[1:] for name in cells[:2]}
    return tuple(name.lower() for name in rows[0][:2]) in _ENDS and ends.isdisjoint(rows[0][:2])


def _attributes(cells: list[str], header: list[str]) -> dict[str, object]:
    """Return the attributes in the cells after the two ends. Raises: ValueError."""
    if any(header):
        if any(cells[len(header) :]):
            raise ValueError("has more cells than the header")
        return dict(_named_value(name, cell) for name, cell in zip(header, cells, strict=False) if cell)
    if cells and cells[0].startswith("{"):
        try:
            return dict(ast.literal_eval(cells[0]))
        except SyntaxError, TypeError, ValueError:
            raise ValueError("its attributes must be a mapping such as {'latency': '1ms'}") from None
    value = " ".join(filter(None, cells))
    if value and not has_time_unit(value) and not _NUMBER.fullmatch(value):
        advice = "name other columns in a first line, such as: from to latency bandwidth"
        raise ValueError(f"must have a latency or a weight after the two ends; {advice}")
    return {"latency" if has_time_unit(value) else "weight": value} if value else {}


def _named_value(column: str, cell: str) -> tuple[str, str]:
    """Return the attribute in a cell. A number in a column such as `latency_ms` gets the unit of that header."""
    found = _TIME_COLUMN.fullmatch(column)
    if found and _NUMBER.fullmatch(cell) and "," not in cell and (unit_s := header_unit(column, "duration")):
        return found[1].lower(), f"{float(cell) * unit_s:.15g}s"
    return column.lower(), cell
