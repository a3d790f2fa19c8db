"""`trace`: arrivals replayed from a recorded file."""

__lazy_modules__ = ["sim.core.tables.files", "sim.core.traffic.clocks"]

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

import numpy as np

from sim.core.distributions import Parameter
from sim.core.errors import DsimError
from sim.core.parameters import Parameters, Signature
from sim.core.tables.files import cell_error, find_column, line_hint, load_table, pick_column, read_quantities
from sim.core.traffic.base import TRACE, Arrivals, CompiledArrivals
from sim.core.traffic.clocks import read_timestamps
from sim.core.traffic.fields import read_field
from sim.core.traffic.rate_tables.rows import FileWarning, order_warnings

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True)
class Trace(Arrivals):
    """One request for each row of a file, in the order of their times.

    The optional columns say more about each request: its endpoint (`service.endpoint`), its key (a number, or text that
    is hashed), its size in bytes and its fields. Compared by the contents' hash.
    """

    name = "trace"
    code = TRACE
    parameters: ClassVar[Parameters] = {
        "file": Parameter("file", "CSV, JSON Lines or Parquet file with one request a row"),
        "column": Parameter("text", "column with the arrival times; optional if the file has one column"),
        "unit": Parameter("unit", "unit of the times; by default the column's own unit, or seconds", above=0.0),
        "from_zero": Parameter("flag", "count times from the first request, which then arrives at 0", default=True),
        "endpoint": Parameter("text", "column of the endpoints' names"),
        "key": Parameter("text", "column of the requests' keys"),
        "size": Parameter("text", "column of the requests' sizes in bytes"),
        "repeat": Parameter("duration", "the period after which the trace starts again", above=0.0),
        "fields": Parameter("fields", "columns that a process gets as arguments: a list, or the column of each name"),
    }
    forms = (Signature(("file",), ("column", "unit", "from_zero", "endpoint", "key", "size", "repeat", "fields")),)
    single = "file"

    times_s: np.ndarray = field(repr=False, compare=False)
    """Arrival times in seconds; float64, ascending."""
    endpoint_names: tuple[str, ...] = ()
    endpoints: np.ndarray | None = field(default=None, repr=False, compare=False)
    """Index of each request's endpoint in `endpoint_names`; int32."""
    keys: np.ndarray | None = field(default=None, repr=False, compare=False)
    """Key of each request; uint64."""
    sizes_bytes: np.ndarray | None = field(default=None, repr=False, compare=False)
    """Size of each request in bytes; float64."""
    origin: str = field(default="times", compare=False)
    speed: float = field(default=1.0, compare=False)
    """Playback speed relative to the recording."""
    repeat_s: float | None = field(default=None, compare=False)
    """The period after which the trace starts again, or None if it is played once."""
    field_names: tuple[str, ...] = ()
    field_values: np.ndarray | None = field(default=None, repr=False, compare=False)
    """The fields of the requests as Python objects; shape (requests, fields)."""
    warnings: tuple[FileWarning, ...] = field(default=(), repr=False, compare=False)
    """What the user should know about how the file was read."""
    digest: str = field(init=False, repr=False)

    @classmethod
    def from_parameters(cls, **values: Any) -> Trace:
        from sim.core.traffic.rate_tables.detection import table_warning, table_warning_for_file

        path, fields = values["file"], values.get("fields") or {}
        frame, column, times_s = _read_times(path, values["column"], values["unit"], values["from_zero"])
        named = [values["endpoint"], values["key"], values["size"], *fields.values()]
        used = [find_column(frame, path, name) for name in named if name is not None]
        disorder = list(order_warnings(frame, path, times_s))
        as_table = table_warning(frame, path, column, times_s, used)
        if disorder and not as_table and not used:  # a table's counts may have been named as the times
            as_table = table_warning_for_file(path)
        order = np.argsort(times_s, kind="stable")

        def in_order(by_row: np.ndarray | None) -> np.ndarray | None:
            return None if by_row is None else by_row[order]

        names, endpoints = _read_endpoints(frame, path, values["endpoint"])
        return cls(
            times_s=times_s[order] - (times_s.min() if values["from_zero"] else 0.0),
            endpoint_names=names,
            endpoints=in_order(endpoints),
            keys=in_order(_read_keys(frame, path, values["key"])),
            sizes_bytes=in_order(_read_sizes(frame, path, values["size"])),
            origin=str(path),
            repeat_s=values.get("repeat"),
            field_names=tuple(fields),
            field_values=in_order(_read_fields(frame, path, fields)),
            warnings=(as_table, *disorder) if as_table else tuple(disorder),
        )

    def __post_init__(self) -> None:
        times_s = np.array(self.times_s, dtype=np.float64)
        if times_s.ndim != 1 or times_s.size == 0 or not np.isfinite(times_s).all() or times_s[0] < 0.0:
            raise DsimError("trace.times: must be a list of at least one time, each finite and at least 0")
        backwards = np.flatnonzero(np.diff(times_s) < 0.0)
        if backwards.size:
            at = int(backwards[0])
            raise DsimError(
                f"trace {self.origin}: request number {at + 2} (at {times_s[at + 1]:.9g} s) is earlier than the one "
                f"before it (at {times_s[at]:.9g} s); must be sorted by time"
            )
        if self.repeat_s is not None and self.repeat_s < times_s[-1]:
            raise DsimError(
                f"trace.repeat: got {self.repeat_s:g} s; must be at least "
                f"{times_s[-1]:.9g} s, the time of the last request"
            )
        object.__setattr__(self, "times_s", times_s)
        digest = hashlib.blake2b(times_s.tobytes(), digest_size=16)
        for column in (self.endpoints, self.keys, self.sizes_bytes):
            digest.update(b"|" if column is None else column.tobytes())
        if self.repeat_s:
            digest.update(np.float64(self.repeat_s).tobytes())
        if self.field_values is not None:
            digest.update(json.dumps(self.field_values.tolist()).encode())
        object.__setattr__(self, "digest", digest.hexdigest())

    def scaled(self, load: float) -> Trace:
        """Return the same trace, played `load` times as fast."""
        return replace(
            self, times_s=self.times_s / load, speed=self.speed * load, repeat_s=self.repeat_s and self.repeat_s / load
        )

    def mean_rate(self, until_s: float) -> float:
        passes, rest_s = divmod(until_s, self.repeat_s) if self.repeat_s else (0.0, until_s)
        return float(passes * self.times_s.size + np.searchsorted(self.times_s, rest_s, side="right")) / until_s

    def active_mean_rate(self, until_s: float) -> float:
        """Return the mean rate, without the idle time that playing the trace faster leaves at the end of a run."""
        if self.repeat_s:
            return self.mean_rate(until_s)
        return self.mean_rate(min(until_s, max(float(self.times_s[-1]), until_s / self.speed)))

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(TRACE, self.repeat_s or 0.0, data=self.times_s, length=self.times_s.size)


def _read_times(
    path: Path, column: str | None, unit_s: float | None, from_zero: bool
) -> tuple[pd.DataFrame, str, np.ndarray]:
    """Return a file's table, the column of its times, and these times in the order of the file."""
    from sim.core.traffic.rate_tables.detection import table_warning_for_file  # few scenarios name such a file

    try:
        frame = load_table(path)
        column = pick_column(frame, path, column)
        return frame, column, read_timestamps(frame, path, column, unit_s, from_zero)
    except DsimError as error:
        if warning := table_warning_for_file(path):
            raise DsimError(f"{error}; {warning.text}. {warning.advice}") from None
        raise


def _read_fields(frame: pd.DataFrame, path: Path, columns: Mapping[str, str] | None) -> np.ndarray | None:
    if not columns:
        return None
    written = load_table(path, as_written=True)
    return np.column_stack([np.fromiter(read_field(frame, written, path, name), object) for name in columns.values()])


def _read_sizes(frame: pd.DataFrame, path: Path, column: str | None) -> np.ndarray | None:
    return None if column is None else read_quantities(frame, path, pick_column(frame, path, column), kind="size")


def _read_endpoints(frame: pd.DataFrame, path: Path, column: str | None) -> tuple[tuple[str, ...], np.ndarray | None]:
    import pandas as pd

    if column is None:
        return (), None
    column = pick_column(frame, path, column)
    codes, names = pd.factorize(_strip_text_column(frame[column]))
    if (codes < 0).any():
        at = int(np.argmin(codes))
        where = f"{path}: column {column!r}, row {at + 1}"
        raise DsimError(f"{where}: got nothing; must be an endpoint's name{line_hint(frame, path, at)}")
    return tuple(map(str, names)), codes.astype(np.int32)


def _read_keys(frame: pd.DataFrame, path: Path, column: str | None) -> np.ndarray | None:
    """Read the key column: integers unchanged, and text hashed. All requests without a key share one extra key."""
    import pandas as pd

    from sim.core.compiled.draws import name_hash

    if column is None:
        return None
    column = pick_column(frame, path, column)
    given = frame[column]
    if given.dtype.kind in "iuf" and "layout" in frame.attrs:
        written = load_table(path, as_written=True)[column].str.strip()
        if written.str.replace(r"\.0+$", "", regex=True).nunique() > given.nunique():
            given = written  # as numbers, keys such as 007 and 7 would merge
    if pd.api.types.is_integer_dtype(given) and not given.hasnans:
        return given.to_numpy().astype(np.uint64)
    if given.dtype.kind == "f" and (given.dropna() % 1 == 0).all():  # some were missing, or written as 42.0
        if given.abs().max() >= 2**53:  # no longer exact
            at = int(np.argmax(given.isna()))
            raise cell_error(
                frame,
                path,
                column,
                at,
                "must be a whole number in each row, because these keys are too large for floating point",
            )
        keys = given.fillna(0).to_numpy().astype(np.int64).astype(np.uint64)
        keys[given.isna().to_numpy()] = name_hash("nan")
        return keys
    codes, names = pd.factorize(_strip_text_column(given), use_na_sentinel=False)
    return np.array([name_hash(str(name)) for name in names], dtype=np.uint64)[codes]


def _strip_text_column(given: pd.Series) -> pd.Series:
    return given.str.strip() if given.dtype.kind == "O" and given.map(type).isin((str, float)).all() else given
