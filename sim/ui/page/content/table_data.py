"""Tables of text as JSON for the page."""

from collections.abc import Iterable

from sim.core.grid import TextTable

Json = dict[str, object]


def tables_json(tables: Iterable[TextTable], notes: Iterable[str] = ()) -> Json:
    """Return `Tables` of `protocol.ts`."""
    return {"tables": list(map(_table_json, tables)), "notes": list(notes)}


def _table_json(table: TextTable) -> Json:
    cells = {"headers": list(table.headers), "rows": list(map(list, table.rows))}
    return {"title": table.title, **cells, "names": table.names, "caption": table.caption}
