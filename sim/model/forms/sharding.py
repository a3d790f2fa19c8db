"""The scenario keys `shards` and `reshard`."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sim.core.errors import InputProblem
from sim.core.parameters import SIZE, Parameter, Settings, choice_setting, required_setting, setting
from sim.core.units import format_size
from sim.model.forms.parameters import READERS, ValueReader, read_value, value_schema
from sim.model.forms.schemas import any_of
from sim.model.forms.settings import read_settings, settings_schema_reference

MAX_SHARDS = 256
MAX_BATCHES_PER_S = 10_000
MEANING = "divides the keys among this many copies, NAME-s1, NAME-s2 …; or `{count: 16, by: ring}`"


@dataclass(frozen=True)
class Sharding(Settings):
    """How the keys of a service or store are divided among its shards."""

    count: int = required_setting("integer", "the number of shards", at_least=1, at_most=MAX_SHARDS, example="4")
    by: str = choice_setting("how a key finds its shard", "directory", "modulo", "ring", "range")
    points: int = setting("integer", "points of each shard on the `ring`", 100, at_least=1, at_most=1000)
    dedicated: int = setting(
        "integer",
        "the number of hottest keys that each get an additional shard",
        0,
        at_least=0,
        at_most=32,
        example="1",
    )

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if "points" in given and self.by != "ring":
            yield InputProblem(("points",), "only a ring has points; write by: ring, or remove it", is_idle=True)


@dataclass(frozen=True)
class Reshard(Settings):
    """A change of the number of shards, and the cost of moving their data."""

    some_of = ("shards", "dedicated")

    data_bytes: float = required_setting("size", "the data of all shards together", **SIZE, example="1GB")
    shards: int | None = setting(
        "integer", "the new `count`", None, at_least=1, at_most=MAX_SHARDS, example="8", left_out="unchanged"
    )
    dedicated: int | None = setting(
        "integer", "the new `dedicated`", None, at_least=0, at_most=32, example="1", left_out="unchanged"
    )
    rate_per_s: float = setting("byte_rate", "the limit on copying", 50e6, above=0, example="20MB/s")
    batch_bytes: float = setting("size", "the data of one copy request", 1e6, **SIZE, example="2MB")
    cpu_s: float = setting("duration", "CPU work of a batch, at the old shard and again at the new one", 0.005, above=0)
    chunk_bytes: float = setting("size", "the data that is cut over at once", 128e6, **SIZE, example="64MB")
    pause_s: float = setting("duration", "how long calls to a chunk wait during its cut-over", 0.5, at_least=0)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.batch_bytes < (least := self.rate_per_s / MAX_BATCHES_PER_S):
            text = f"got batches of {format_size(self.batch_bytes)}; must be at least {format_size(least)} at this rate"
            yield InputProblem(("batch",), f"{text}; lower the rate, or write a larger batch")


def shards_setting() -> Any:
    """Declare the key `shards` of a store. Its field must be called `sharding`."""
    return setting("shards", MEANING, None, key="shards", of=Sharding, left_out="not sharded")


def _read_shards(rule: Parameter, value: Any, folder: Path | None) -> Sharding:
    if isinstance(value, Mapping):
        return read_settings(Sharding, value, folder)
    return Sharding(read_value(Sharding.parameters["count"], value))


READERS["shards"] = ValueReader(
    "4", _read_shards, lambda _: any_of(value_schema(Sharding.parameters["count"]), settings_schema_reference(Sharding))
)
