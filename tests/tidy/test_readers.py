"""The layers above the experiment read measurements through `select`.

A contract in `pyproject.toml` forbids the imports. Import-linter cannot see attributes, so these tests refuse them.
"""

import ast
import re
from collections.abc import Iterator
from typing import NamedTuple

import pytest

from tests.tidy.sources import all_nodes, name_of, python_files, tree_of

UPPER_LAYERS = ("sim/answer", "sim/accounting", "sim/search", "sim/ui")
RUN_NAMES = re.compile(
    r"((?<!model\.)runs?|again|replay|traced|traces?)(\[.*\])?$|(simulate|follow|replay|run_of|trace\w*)\(.*\)$"
)
"""The ends of expressions that give a run or its traces."""
SERIES_READERS = frozenset({"columns_of_kind", "columns_of_scopes", "blocks"})


class RawData(NamedTuple):
    """Measurements of a run that only the selection layer may read."""

    names: frozenset[str] = frozenset()
    """The attributes and functions that give them."""
    kinds: frozenset[str] = frozenset()
    """The kinds of their series in `Run.windows`."""
    columns: frozenset[str] = frozenset()
    """The columns of these series. A file that reads any series may not name them."""
    of_runs: frozenset[str] = frozenset()
    """Attributes that give them, but whose names other classes use too. They count after a name of `RUN_NAMES`."""


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


RAW_DATA = {
    "gauges": RawData(
        _words("gauges gauge_of gauge gauge_estimates column_rows _more_windows more_windows"),
        _words("instance node disk link queue workers resource wait"),
        _words("utilization in_system oldest_s"),
    ),
    # `Run.blame` is not refused: the engine derives it from spans, and the search for causes starts from it.
    "spans": RawData(
        _words("span_columns request_columns call_columns root_calls _all_span_columns _trace_records fewer"),
        of_runs=_words("traced spans"),
    ),
}


def direct_reads(tree: ast.AST, data: RawData) -> Iterator[tuple[int, str]]:
    """Yield the line and the name of each place where code reads some raw data."""
    nodes = all_nodes(tree)
    reads_series = any(_reads_series(node) for node in nodes)
    measures = [node.args[-1] for node in nodes if isinstance(node, ast.Call) and _asks_for_measure(node)]
    for node in nodes:
        if isinstance(node, ast.Attribute) and _gives_raw_data(node, data):
            yield node.lineno, node.attr
        elif isinstance(node, ast.alias) and node.name in data.names:
            yield node.lineno, node.name
        elif isinstance(node, ast.Call) and _reads_series(node.func) and _text(node.args[0]) in data.kinds:
            yield node.lineno, _text(node.args[0])
        elif isinstance(node, ast.Constant) and reads_series and _text(node) in data.columns and node not in measures:
            yield node.lineno, _text(node)


def _gives_raw_data(node: ast.Attribute, data: RawData) -> bool:
    if node.attr in data.of_runs:
        return bool(RUN_NAMES.search(ast.unparse(node.value)))
    return node.attr in data.names and not _is_own(node)


def _reads_series(node: ast.AST) -> bool:
    return isinstance(node, ast.Attribute) and node.attr in SERIES_READERS and "windows" in ast.unparse(node.value)


def _asks_for_measure(call: ast.Call) -> bool:
    """Return whether it is a call such as `use.value("utilization")`."""
    return isinstance(call.func, ast.Attribute) and call.func.attr == "value" and bool(call.args)


def _is_own(node: ast.Attribute) -> bool:
    return isinstance(node.value, ast.Name) and node.value.id == "self"


def _text(node: ast.AST) -> str:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""


@pytest.mark.parametrize("name", RAW_DATA)
def test_the_upper_layers_read_no_raw_data(name: str) -> None:
    reads = (
        (path, *read) for path in python_files(*UPPER_LAYERS) for read in direct_reads(tree_of(path), RAW_DATA[name])
    )
    hits = [f"{name_of(path)}:{line}: {word}" for path, line, word in reads]
    assert not hits, "\n".join([*hits, "use `select`, or a function of sim/experiment/selection"])


@pytest.mark.parametrize(
    "code, found",
    [
        ("max(one.utilization for one in run.gauges)", ["gauges"]),
        ("from sim.engine.observed import more_windows", ["more_windows"]),
        ("run.windows.columns_of_kind('queue')", ["queue"]),
        ("[own['in_system'] for _, own in run.windows.columns_of_scopes(kind, names)]", ["in_system"]),
        ("[own['offered'] for _, own in run.windows.columns_of_kind('source')]", []),
        ("link['utilization']", []),
    ],
)
def test_a_direct_read_of_a_gauge_is_found(code: str, found: list[str]) -> None:
    assert [word for _, word in direct_reads(ast.parse(code), RAW_DATA["gauges"])] == found


@pytest.mark.parametrize(
    "code, found",
    [
        ("len(run.traced.spans)", ["spans", "traced"]),
        ("results.runs[0].traced", ["traced"]),
        ("sim.trace(scenario).spans", ["spans"]),
        ("variant.span_columns['sent_s']", ["span_columns"]),
        ("account.traced, plan.spans, model.run.spans", []),
    ],
)
def test_a_direct_read_of_spans_is_found(code: str, found: list[str]) -> None:
    assert sorted(word for _, word in direct_reads(ast.parse(code), RAW_DATA["spans"])) == found
