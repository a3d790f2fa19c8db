"""The settings of background work that consumers and channel workers share: batches and delayed retries."""

from dataclasses import dataclass
from typing import Any, Literal

from sim.core.parameters import NEVER, Settings, choice_setting, required_setting, setting
from sim.core.tuning import BATCH_SIZE

MAX_BATCH_SIZE = 10_000


@dataclass(frozen=True, slots=True)
class ItemBatch(Settings):
    """A batch closes when it has `size` items, or when its oldest item has been in it for `wait_s`."""

    size: int = required_setting(
        "integer", "the most items in a batch", at_least=1, at_most=MAX_BATCH_SIZE, example="500", tuning=BATCH_SIZE
    )
    wait_s: float = setting(
        "duration", "how long the oldest item waits for the batch to fill", 0.0, at_least=0.0, example="200ms"
    )


@dataclass(frozen=True, slots=True)
class JobBackoff(Settings):
    """The delay before retry n (1, 2 …) is min(max_s, initial_s·factor^(n-1) + (n-1)^power), randomized by `jitter`,
    plus a uniform time of up to n·spread_s.

    The defaults are those of `retry_backoff=True` in Celery 5.2.6 (`celery/app/autoretry.py`). Celery rounds
    a random delay to whole seconds.
    """

    initial_s: float = setting("duration", "the delay before the first retry", 1.0, at_least=0.0, example="10s")
    factor: float = setting("number", "how much longer each delay is than the one before", 2.0, at_least=1.0)
    max_s: float = setting("duration", "the longest delay, unless `initial` is longer", 600.0, above=0.0)
    jitter: Literal["full", "equal", "none"] = choice_setting("how delays are randomized", "full", "equal", "none")
    power: int | None = setting(
        "integer",
        "polynomial growth: retry n waits (n − 1) to this power seconds longer",
        None,
        at_least=1,
        at_most=10,
        words=NEVER,
        example="4",
    )
    spread_s: float = setting(
        "duration", "retry n waits a random time of up to n times this longer", 0.0, at_least=0.0, example="10s"
    )


@dataclass(frozen=True, slots=True)
class JobRetry(Settings):
    """A failed job leaves its worker and returns after a delay. After the last attempt it is a dead letter."""

    attempts: int = required_setting(
        "integer", "all attempts, the first included", at_least=2, at_most=1000, example="5"
    )
    backoff: JobBackoff = setting(
        "settings", "the delays between the attempts", JobBackoff(), of=JobBackoff, example="{initial: 10s, max: 10min}"
    )


def retry_setting() -> Any:
    """Declare the key `retry` of a consumer."""
    meaning = "a failed message frees its worker, returns after a delay, and finally goes to the dead letters"
    return setting("settings", meaning, None, of=JobRetry, words=NEVER, example="{attempts: 5}")
