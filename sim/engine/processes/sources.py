"""The sources of time and randomness in the standard library and NumPy, for processes and Maelstrom nodes.

Other sources, such as `secrets`, `uuid4`, `logging` and `numpy.random.default_rng`, are built on those listed here.
"""

import asyncio
import datetime
import os
import random
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from operator import attrgetter
from typing import Any, NamedTuple, NoReturn, Protocol

import numpy as np


class Program(Protocol):
    """The simulated program whose code is running."""

    random: random.Random
    epoch_s: int
    """The value of `time.time()` at the start of a run."""
    pid: int
    library_state: dict[Any, Any]
    """What libraries would keep in global variables."""

    def wall_s(self) -> float: ...
    def monotonic_s(self) -> float: ...
    def cpu_s(self) -> float: ...
    def new_seed(self) -> int: ...
    def refuse(self, action: str, advice: str) -> NoReturn: ...


Source = tuple[str, str, Callable[..., Any]]
"""A module or `module:Class`, names in it, and their replacement, which first gets the program and the original."""


class Library(NamedTuple):
    """What a third-party library needs in a process. It applies once the program has imported the library."""

    sources: list[Source]
    failures: tuple[str, ...] = ()
    """Its exceptions that mean what a `CallError` does."""


LIBRARIES: dict[str, Library] = {}


def library_failures() -> list[type[Exception]]:
    imported = ((sys.modules[name], library) for name, library in LIBRARIES.items() if sys.modules.get(name))
    return [attrgetter(failure)(module) for module, library in imported for failure in library.failures]


class Refusal:
    """A replacement that ends the run."""

    def __init__(self, action: str, advice: str) -> None:
        self._action, self._advice = action, advice

    def __call__(self, program: Program, /, *args: Any, **kwargs: Any) -> NoReturn:
        program.refuse(self._action, self._advice)


def _time(program: Program, original: Any = None) -> float:
    return program.epoch_s + program.wall_s()


def _time_ns(program: Program, original: Any = None) -> int:
    return program.epoch_s * 10**9 + round(1e9 * program.wall_s())


_WALL_CLOCKS = {getattr(time, name, None) for name in ("CLOCK_REALTIME", "CLOCK_TAI")}
_CPU_CLOCKS = {getattr(time, f"CLOCK_{name}_CPUTIME_ID", None) for name in ("PROCESS", "THREAD")}


def _clock_ns(program: Program, original: Any, clock: int) -> int:
    original(clock)  # rejects an unknown clock
    if clock in _WALL_CLOCKS:
        return _time_ns(program)
    return round(1e9 * (program.cpu_s() if clock in _CPU_CLOCKS else program.monotonic_s()))


def _convert_time(program: Program, original: Any, seconds: float | None = None) -> Any:
    return original(_time(program) if seconds is None else seconds)


def _utcnow(program: Program, original: Any, kind: Any) -> Any:
    return kind.fromtimestamp(_time(program), datetime.UTC).replace(tzinfo=None)


def _random_bytes(program: Program, original: Any, size: int, flags: int = 0) -> bytes:
    return program.random.randbytes(size)


def _draw(name: str) -> Callable[..., Any]:
    return lambda program, _, /, *args, **kwargs: getattr(program.random, name)(*args, **kwargs)


def _seed(program: Program, original: Any, generator: Any, a: Any = None, version: int = 2) -> None:
    original(generator, program.new_seed() if a is None else a, version)


def _numpy_draw(name: str) -> Callable[..., Any]:
    def draw(program: Program, original: Any, /, *args: Any, **kwargs: Any) -> Any:
        if "numpy" not in program.library_state:
            program.library_state["numpy"] = np.random.RandomState(np.random.MT19937(program.new_seed()))
        return getattr(program.library_state["numpy"], name)(*args, **kwargs)

    return draw


def process_id(program: Program, original: Any) -> int:
    return program.pid


def _timed_uuid(program: Program, original: Any, *args: Any, **kwargs: Any) -> Any:
    """Make a UUID without the system's library, and after this program's own last timestamp."""
    outer = {name: value for name, value in vars(uuid).items() if name.startswith(("_last_", "_generate_time_safe"))}
    vars(uuid).update(program.library_state.get("uuid") or dict.fromkeys(outer))
    try:
        return original(*args, **kwargs)
    finally:
        program.library_state["uuid"] = {name: getattr(uuid, name) for name in outer}
        vars(uuid).update(outer)


def _as_completed(program: Program, original: Any, fs: Any, **options: Any) -> Any:
    """asyncio would start the coroutines in the order of their addresses."""
    return original([asyncio.ensure_future(each) for each in dict.fromkeys(fs)], **options)


class _OrderedSet(set[Any]):
    """A set of futures that iterates in the order in which they were given."""

    ranks: dict[Any, int]

    def __iter__(self) -> Iterator[Any]:
        return iter(sorted(super().__iter__(), key=lambda future: self.ranks.get(future, sys.maxsize)))

    def pop(self) -> Any:
        self.remove(first := next(iter(self), None))
        return first


async def _wait(program: Program, original: Any, fs: Any, **options: Any) -> Any:
    """Futures that the loop has not made, such as those of `gather`, would be ordered by their addresses."""
    if asyncio.isfuture(fs) or asyncio.iscoroutine(fs):
        return await original(fs, **options)
    ranks = {future: rank for rank, future in enumerate(fs)}
    sets = await original(fs if type(fs) is set else list(ranks), **options)
    if all(hasattr(future, "number") for future in ranks):
        return sets
    done, pending = map(_OrderedSet, sets)
    done.ranks = pending.ranks = ranks
    return done, pending


_THREAD = Refusal("started a thread", "use asyncio.create_task")
_PROGRAM = Refusal("started a program", "only Python code in this interpreter runs in simulated time")
SOURCES: list[Source] = [
    ("time", "time", _time),
    ("time", "time_ns", _time_ns),
    ("time", "monotonic perf_counter", lambda program, _: program.monotonic_s()),
    ("time", "monotonic_ns perf_counter_ns", lambda program, _: round(1e9 * program.monotonic_s())),
    ("time", "process_time thread_time", lambda program, _: program.cpu_s()),
    ("time", "process_time_ns thread_time_ns", lambda program, _: round(1e9 * program.cpu_s())),
    ("time", "clock_gettime", lambda *args: _clock_ns(*args) / 10**9),
    ("time", "clock_gettime_ns", _clock_ns),
    ("time", "gmtime localtime ctime", _convert_time),
    ("time", "asctime", lambda _, original, *moment: original(*moment or [time.localtime()])),
    ("time", "strftime", lambda _, original, text, *moment: original(text, *moment or [time.localtime()])),
    ("datetime:datetime", "now", lambda program, _, kind, tz=None: kind.fromtimestamp(_time(program), tz)),
    ("datetime:datetime", "utcnow", _utcnow),
    ("datetime:date", "today", lambda program, _, kind: kind.fromtimestamp(_time(program))),
    ("os", "times", lambda program, _: os.times_result((program.cpu_s(), 0.0, 0.0, 0.0, program.monotonic_s()))),
    ("resource", "getrusage", lambda program, original, who: type(original(who))((program.cpu_s(), 0.0, *[0] * 14))),
    *(("random", name, _draw(name)) for name in random.__all__ if name.islower()),
    ("random:Random", "seed", _seed),
    ("random", "_urandom", _random_bytes),
    ("os", "urandom getrandom", _random_bytes),
    ("ssl", "RAND_bytes", _random_bytes),
    ("ssl", "RAND_pseudo_bytes", lambda *args: (_random_bytes(*args), True)),
    *(("numpy.random", name, _numpy_draw(name)) for name in np.random.__all__ if hasattr(np.random.RandomState, name)),
    ("numpy.random", "ranf sample", _numpy_draw("random_sample")),
    ("uuid", "uuid1 uuid6 uuid7", _timed_uuid),
    ("uuid", "getnode", lambda program, _: 1 << 40),
    ("os", "getpid", process_id),
    ("tempfile:_RandomNameSequence", "__next__", lambda program, *_: f"{program.new_seed() % 16**8:08x}"),
    ("asyncio", "as_completed", _as_completed),
    ("asyncio", "wait", _wait),
    ("threading:Thread", "start", _THREAD),
    ("_thread", "start_new_thread", _THREAD),
    ("threading:Condition", "wait", Refusal("waited for a thread", "use asyncio's events and queues")),
    ("multiprocessing.process:BaseProcess", "start", Refusal("started a process", "use asyncio.create_task")),
    ("subprocess:Popen", "__init__", _PROGRAM),
    ("os", "fork forkpty system execv execve posix_spawn posix_spawnp", _PROGRAM),
    ("os", "getloadavg", Refusal("read the load of the real machine", "count the requests in progress")),
    ("os", "timerfd_create", Refusal("created a timer of the system", "use asyncio.sleep")),
    ("signal", "alarm setitimer", Refusal("set a timer signal", "use asyncio.timeout")),
    ("signal", "pause sigwait sigwaitinfo sigtimedwait", Refusal("waited for a signal", "use asyncio.sleep")),
]
"""Names that this platform or version lacks are skipped."""
CAPTURING_MODULES = "sched", "timeit"
"""The modules of the standard library that import a clock by name, and give its readings to their callers."""


def _datetime64(program: Program, original: Any, *args: Any) -> Any:
    word = args[0].lower() if args and isinstance(args[0], str) else None
    if word == "now":
        return original(original(int(_time(program)), "s"), *args[1:])
    return original(datetime.date.today(), *args[1:]) if word == "today" else original(*args)


DATETIME64: Source = "numpy", "datetime64", _datetime64
"""A stand-in for a type is not identical to it, so this is only for code that names it beside "now" or "today"."""
