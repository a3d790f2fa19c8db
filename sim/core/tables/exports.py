"""Read the exports of monitoring systems as a table with one column for each series.

The JSON layouts are those of Prometheus' `/api/v1/query_range`, of the AWS CLI's examples for `get-metric-statistics`
(commit 07a9fdb5) and `get-metric-data` (2d02c908), and of Grafana's `DataFrameJSON`.
"""

import json
import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from sim.core.encodings import decode_text
from sim.core.errors import DsimError
from sim.core.tables.files import cell_error, load_table

if TYPE_CHECKING:
    import pandas as pd

_FORMATS = "a Prometheus range query, CloudWatch metric data or statistics, Grafana data frames, or a list of rows"
_DESCRIPTION_ROWS = ("StatusCode", "Messages", "Full label", "Label")
"""Members of CloudWatch's results that a CSV file may have as rows between its header `Id` and its values."""


class Series(NamedTuple):
    name: str
    points: Iterable[tuple[object, object]]
    """Pairs of a time and a value."""


def is_json(path: Path) -> bool:
    return path.suffix.lower() == ".json"


def load_export(path: Path) -> pd.DataFrame:
    """Load a JSON export, or any file that `load_table` reads. Raises: DsimError."""
    if not (is_json(path) and os.path.isfile(path)):
        return _without_descriptions(load_table(path))
    try:
        # Numbers stay as they are written, so that `value_error` can find their line.
        document = json.loads(decode_text(path.read_bytes()), parse_float=str, parse_int=str, parse_constant=str)
        frame = _json_table(document)
    except json.JSONDecodeError as error:
        raise DsimError(f"{path}: line {error.lineno} is not valid JSON; must be {_FORMATS}") from None
    except (DsimError, OSError) as error:
        raise DsimError(f"{path}: {error}") from None
    except AttributeError, LookupError, RecursionError, TypeError, ValueError:
        raise DsimError(f"{path}: has a malformed series; must be {_FORMATS}") from None
    if frame.empty:
        raise DsimError(f"{path}: has no values; export a time range that has data")
    return frame


def value_error(frame: pd.DataFrame, path: Path, column: str, row: int, text: str) -> DsimError:
    """Return the error for an invalid value. In JSON, it names the first line that has this value."""
    error = cell_error(frame, path, column, row, text)
    if is_json(path):
        source, value = decode_text(path.read_bytes()), re.escape(str(frame[column].iloc[row]))
        if found := re.search(rf'[:,\[]\s*"?({value})"?\s*[,\]}}]', source, re.IGNORECASE):
            line = source.count("\n", 0, found.start(1)) + 1
            return DsimError(f"{error}; see line {line}")
    return error


def with_numeric_times(frame: pd.DataFrame, column: str) -> pd.DataFrame:
    """Return a JSON table whose times are numbers if all can be, so that the unit of Unix times is recognized."""
    import pandas as pd

    with suppress(ValueError, TypeError):
        return frame.assign(**{column: pd.to_numeric(frame[column])})
    return frame


def _without_descriptions(frame: pd.DataFrame) -> pd.DataFrame:
    if frame.columns[0] != "Id":
        return frame
    is_description = frame["Id"].isin(_DESCRIPTION_ROWS)
    labels = frame[frame["Id"] == "Label"].to_numpy().ravel()[1:]
    names = {}
    if len(set(labels)) == len(labels) == len(frame.columns) - 1:
        names = dict(zip(frame.columns[1:], map(str, labels), strict=True))
    return frame if is_description.all() else frame[~is_description].rename(columns=names)


def _json_table(document: object) -> pd.DataFrame:
    import pandas as pd

    match document:
        case {"Datapoints": [*rows]}:
            return pd.DataFrame(rows, dtype=object).rename(columns=str)
        case [dict() as first, *_] if not any(isinstance(value, dict | list) for value in first.values()):
            return pd.DataFrame(document, dtype=object).rename(columns=str)
    rows_by_time: dict[tuple[object, int], dict[str, object]] = {}
    names = Counter(["time"])
    for series in _series_in(document):
        names[series.name] += 1
        name = series.name if names[series.name] == 1 else f"{series.name} {names[series.name]}"
        repeats = Counter[object]()
        for time, value in series.points:
            repeats[time] += 1  # a repeated time gets a row of its own, and is reported later
            rows_by_time.setdefault((time, repeats[time]), {"time": time})[name] = value
    return pd.DataFrame(list(rows_by_time.values()), dtype=object)


def _series_in(part: object) -> Iterator[Series]:
    match part:
        case {"error": str(error)} if error:
            raise DsimError(f"holds a failed query ({error:.80}); export it again")
        case {"StatusCode": status} if status != "Complete":
            raise DsimError(f"has a series with the status {status}; must be Complete; export a shorter time range")
        case {"resultType": kind} if kind != "matrix":
            raise DsimError(f"holds a {kind} for one instant; must be a matrix, as /api/v1/query_range returns it")
        case {"metric": labels, "values": points}:
            yield Series(_series_name("value", labels), points)
        case {"Timestamps": times, "Values": values, **others}:
            yield Series(str(others.get("Label") or others.get("Id", "value")), zip(times, values, strict=True))
        case {"schema": {"fields": fields}, "data": {"values": columns}}:
            types = [field.get("type") for field in fields]
            for field, values in zip(fields, columns, strict=True):
                if field.get("type") == "number":
                    name = _series_name(field.get("name", "value"), field.get("labels") or {})
                    yield Series(name, zip(columns[types.index("time")], values, strict=True))
        case {"results": dict(by_query)}:
            yield from _series_in(list(by_query.values()))
        case {"data": inner} | {"result": inner} | {"MetricDataResults": inner} | {"frames": inner}:
            yield from _series_in(inner)
        case list():
            for item in part:
                yield from _series_in(item)
        case _:
            raise DsimError(f"has no time series that dsim can read; must be {_FORMATS}")


def _series_name(default: str, labels: Mapping[str, str]) -> str:
    """Return a name such as `http_requests_total{code=200}`."""
    pairs = ",".join(f"{key}={value}" for key, value in labels.items() if key != "__name__")
    return labels.get("__name__", default) + (f"{{{pairs}}}" if pairs else "")
