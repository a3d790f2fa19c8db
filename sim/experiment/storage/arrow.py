"""Build and write Arrow tables without pandas, whose import takes longer than saving most results.

The columns are made from buffers, because `pyarrow.array` imports pandas.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from sim.engine.observed.run import Run


def numbers(values: np.ndarray) -> pa.Array:
    """Return a column of integers or floats. As in pandas, nan is stored as null."""
    values = np.ascontiguousarray(values)
    valid = pa.py_buffer(np.packbits(~np.isnan(values), bitorder="little")) if values.dtype.kind == "f" else None
    return pa.Array.from_buffers(pa.from_numpy_dtype(values.dtype), len(values), [valid, pa.py_buffer(values)])


def texts(values: Sequence[str]) -> pa.Array:
    encoded = list(map(str.encode, values))
    offsets = np.cumsum([0, *map(len, encoded)], dtype=np.int64)
    buffers = [None, pa.py_buffer(offsets), pa.py_buffer(b"".join(encoded))]
    return pa.Array.from_buffers(pa.large_string(), len(encoded), buffers)


def categories(values: Sequence[str], repeats: int | Sequence[int] = 1) -> pa.Array:
    """Return a column that stores each distinct text once, in sorted order."""
    codes = {text: code for code, text in enumerate(sorted(set(values)))}
    indices = np.array([codes[text] for text in values], np.min_scalar_type(-len(codes) - 2))
    return pa.DictionaryArray.from_arrays(numbers(np.repeat(indices, repeats)), texts(list(codes)))


def table(columns: Mapping[str, pa.Array]) -> pa.Table:
    return pa.Table.from_arrays(list(columns.values()), list(columns))


def series_table(runs: Sequence[Run]) -> pa.Table:
    """Return the rows of each run's `series`, after its variant and replication."""
    blocks = [(run, block) for run in runs for block in run.windows.blocks]
    sizes = [len(run.windows) * len(block.names) for run, block in blocks]

    def repeated(values: Sequence[str]) -> pa.Array:
        return texts(np.repeat(np.array(values, object), sizes).tolist())

    columns = {
        "variant": repeated([run.variant for run, _ in blocks]),
        "replication": numbers(np.repeat(np.array([run.replication for run, _ in blocks], np.int64), sizes)),
    }
    if blocks:
        starts_s = [np.repeat(run.windows.start_s, len(block.names)) for run, block in blocks]
        columns["window_start_s"] = numbers(np.concatenate(starts_s))
        columns["kind"] = repeated([block.kind for _, block in blocks])
        columns["name"] = texts([name for run, block in blocks for name in block.names * len(run.windows)])
    for name in dict.fromkeys(name for _, block in blocks for name in block.columns):
        parts = [
            block.columns[name].ravel() if name in block.columns else np.full(size, np.nan)
            for (_, block), size in zip(blocks, sizes, strict=True)
        ]
        columns[name] = numbers(np.concatenate(parts))
    return table(columns)


def write_table(content: pa.Table, path: Path) -> None:
    with path.open("wb") as file:
        pq.write_table(content, file, compression="zstd")
