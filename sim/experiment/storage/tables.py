"""Helpers for tidy tables, which have one row per variant, replication and measured object."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.core.statistics import Estimate
from sim.core.stored_names import stored_names
from sim.engine.observed.run import Run, Scope

if TYPE_CHECKING:
    import pandas as pd


def make_data_frame(rows: Iterable[Any], columns: Sequence[str] | None = None) -> pd.DataFrame:
    """Return a DataFrame of dictionaries, dataclasses or tuples. pandas is imported lazily, as it takes half a
    second."""
    import pandas as pd

    return pd.DataFrame(list(rows), columns=None if columns is None else list(columns))


def concat_runs(runs: Iterable[Run], table_of: Callable[[Run], pd.DataFrame]) -> pd.DataFrame:
    """Concatenate one table per run, with `variant` and `replication` as the first columns."""
    import pandas as pd

    tables = {(run.variant, run.replication): table_of(run) for run in runs}
    filled = {key: table for key, table in tables.items() if len(table)} or tables
    keys = ["variant", "replication"]
    return pd.concat(filled, names=keys).reset_index(keys).reset_index(drop=True) if filled else pd.DataFrame()


def mark_warmup(run: Run, table: pd.DataFrame, time_column: str) -> pd.DataFrame:
    """Return a run's table with the column `warmup`. A time that is a rounding error before its end is not in it."""
    if time_column not in table:  # a file of requests needs only its index
        return table
    return table.assign(warmup=table[time_column] < run.warmup_s * (1 - 1e-12))


COUNTS = stored_names("offered good unfinished")
LATENCIES = stored_names("mean_s variance_s2 min_s max_s")
RATES = stored_names("throughput_per_s goodput_per_s")


def scope_numbers(scope: Scope) -> dict[str, float]:
    """Return the metrics of one measured object by name: counts, outcomes, rates, latencies, attempts and cache use.

    Counts cover the requests that arrived while measuring; those prefixed `total_` cover the whole run.
    """
    numbers: dict[str, float] = {}
    for prefix, counts in (("", scope.cohort), ("total_", scope.total)):
        numbers |= {prefix + name: getattr(counts, attribute) for name, attribute in COUNTS.items()}
        numbers |= {f"{prefix}outcome_{outcome}": count for outcome, count in counts.outcomes.items()}
    numbers |= {name: getattr(scope, attribute) for name, attribute in RATES.items()}
    numbers |= {f"latency_{name}": getattr(scope.latency, attribute) for name, attribute in LATENCIES.items()}
    numbers |= {f"attempts_{outcome}": count for outcome, count in scope.attempts.items()}
    numbers |= {f"cause_{cause}": count for cause, count in scope.causes.items()}
    numbers |= {f"connections_{name}": count for name, count in scope.connections.items()}
    numbers |= {f"work_{name}": value for name, value in scope.work.items()}
    numbers |= {"unasked": scope.unasked} if scope.unasked else {}
    return numbers | {f"cache_{name}": count for name, count in scope.cached.items()}


def recorded_requests_table(run: Run) -> pd.DataFrame:
    """Return the recorded requests of a run, which must have some."""
    assert run.requests is not None
    table = read_table(run.requests, ["index"])
    if "priority" not in table:  # format 4 of results had none
        table.insert(list(table).index("size_bytes") if "size_bytes" in table else table.shape[1], "priority", 0)
    return table


def record_to_row(record: Any, *names: str) -> dict[str, Any]:
    """Return the named attributes, or all dataclass fields, as columns. An estimate adds `_low` and `_high` columns."""
    row: dict[str, Any] = {}
    for name in names or [field.name for field in fields(record)]:
        value = getattr(record, name)
        row |= estimate_columns(name, value) if isinstance(value, Estimate) else {name: value}
    return row


def estimate_columns(name: str, estimate: Estimate) -> dict[str, float]:
    return {name: estimate.value, f"{name}_low": estimate.low, f"{name}_high": estimate.high}


def read_table(path: Path, columns: Iterable[str]) -> pd.DataFrame:
    """Read a Parquet file that must have these columns. Raises: DsimError if it is unreadable or lacks one."""
    import pandas as pd
    import pyarrow as pa

    again = "copy the whole folder of results again, or run the scenario again"
    try:
        with path.open("rb") as file:  # Arrow would close it a moment later, and Windows cannot delete an open file
            table = pd.read_parquet(file)
    except FileNotFoundError as error:
        raise DsimError(f"{path}: is missing; {again}") from error
    except (OSError, ValueError, LookupError, TypeError, pa.ArrowException) as error:
        why = str(error).partition("\n")[0].rstrip(".")
        raise DsimError(f"{path}: is damaged ({why}); {again}") from error
    lacking = [column for column in columns if column not in table]
    if lacking:
        raise DsimError(f"{path}: is damaged: it lacks the column {lacking[0]}; {again}")
    return table


def summary_row(estimates: Mapping[str, Estimate]) -> dict[str, Any]:
    """Return a summary row: each metric with the half-width of its 95 % interval, and notes on missing values.

    Availability also gets both ends of its interval, which may be one-sided.
    """
    row: dict[str, Any] = {}
    for metric, estimate in estimates.items():
        row[metric] = estimate.value
        row[f"{metric}_half_width"] = estimate.half_width
    row["availability_low"] = estimates["availability"].low
    row["availability_high"] = estimates["availability"].high
    row["notes"] = "; ".join(dict.fromkeys(f"{m}: {e.reason}" for m, e in estimates.items() if e.reason))
    return row
