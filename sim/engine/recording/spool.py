"""Writes recorded requests from the kernel's buffer to a Parquet file, one row group at a time."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.traffic import Trace
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state.codes import OUTCOMES

if TYPE_CHECKING:
    import pyarrow as pa
    import pyarrow.parquet as pq

ROWS_PER_GROUP = 1 << 17


class RequestLogWriter:
    """Empties the kernel's record buffer into a file; memory stays bounded however long the run."""

    def __init__(self, tables: KernelTables, path: Path) -> None:
        self.tables = tables
        self.path = path
        self._writer: pq.ParquetWriter | None = None
        self._pending: list[np.ndarray] = []
        self._pending_rows = 0
        self._instances = np.array([*tables.instance_row, None], dtype=object)
        self._source_of = np.array([source for _, source in tables.client_groups])
        self._sources = np.array([source.name for source in tables.model.sources], dtype=object)[self._source_of]
        self._endpoints = np.array([f"{edge.service}.{edge.endpoint}" for edge in tables.edges], dtype=object)

    def flush_buffer(self) -> None:
        state = self.tables.state
        length = int(state["spool_length"])
        if length:
            self._pending.append(state["spool"][:length].copy())
            self._pending_rows += length
            state["spool_length"] = 0
        if self._pending_rows >= ROWS_PER_GROUP:
            self._write_row_group()

    def close(self) -> Path:
        self.flush_buffer()
        self._write_row_group()
        assert self._writer is not None
        self._writer.close()
        return self.path

    def _write_row_group(self) -> None:
        import pyarrow.parquet as pq

        rows = np.concatenate(self._pending) if self._pending else self.tables.state["spool"][:0]
        table = self._to_arrow_table(rows)
        if self._writer is None:
            self._writer = pq.ParquetWriter(self.path, table.schema)
        if len(rows) or not self._pending:
            self._writer.write_table(table)
        self._pending, self._pending_rows = [], 0

    def _to_arrow_table(self, rows: np.ndarray) -> pa.Table:
        import pyarrow as pa

        key, size = self._key_and_size(rows)
        text = pa.dictionary(pa.int32(), pa.string())
        columns: dict[str, Any] = {
            "index": pa.array(rows["index"]),
            "source": pa.array(self._sources[rows["source"]]).cast(text),
            "endpoint": pa.array(self._endpoints[rows["edge"]]).cast(text),
            "intended_s": pa.array(rows["intended_s"]),
            "latency_s": pa.array(rows["latency_s"]),
            "outcome": pa.array(np.array(OUTCOMES, dtype=object)[rows["outcome"]]).cast(text),
            "attempts": pa.array(rows["attempts"]),
            "instance": pa.array(self._instances[rows["instance"]], pa.string()).cast(text),
            "key": key,
            "priority": pa.array(rows["priority"]),
            "size_bytes": size,
        }
        return pa.table(columns)

    def _key_and_size(self, rows: np.ndarray) -> tuple[pa.Array, pa.Array]:
        """Return the key and size columns of the recorded requests. A key is null unless the traffic declares keys, and
        a size is null unless it comes from a trace."""
        import pyarrow as pa

        no_key = np.array([not self.tables.model.sources[number].has_keys for _, number in self.tables.client_groups])[
            rows["source"]
        ]
        sizes, no_size = np.zeros(len(rows)), np.ones(len(rows), bool)
        for number, source in enumerate(self.tables.model.sources):
            if not isinstance(source.arrivals, Trace):
                continue
            chosen = self._source_of[rows["source"]] == number
            if source.arrivals.sizes_bytes is not None:
                sizes[chosen], no_size[chosen] = (
                    source.arrivals.sizes_bytes.take(rows["index"][chosen], mode="wrap"),
                    False,
                )
        return pa.array(rows["key"], mask=no_key), pa.array(sizes, mask=no_size)
