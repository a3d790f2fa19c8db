"""The limits that count untouched memory: `ulimit -v`, `ulimit -d` and Linux's strict overcommit."""

import math
import os
import re
import sys
from functools import cache
from pathlib import Path
from typing import NamedTuple

from sim.core.errors import DsimError

USUAL_GB = 2
"""The address space that suffices for most commands, libraries included."""
LARGEST_GB = 6
"""The address space of one worker whose run fills all tables of the kernel, libraries included."""
THREAD_BYTES = 400_000_000
"""The address space to allow for each thread that simulates: the tables of a small run, and the stacks and malloc
arenas (72 MB each with glibc) of that thread and of the one that interrupts it."""
ARROW_POOL_VARIABLE = "ARROW_DEFAULT_MEMORY_POOL"
"""Selects PyArrow's allocator. The default one reserves 1 GB at its first use."""
_LARGEST_LIBRARY_BYTES = 250_000_000
"""An upper bound on what loading one library maps. LLVM takes about 170 MB."""
_PROC = Path("/proc")


class MemoryLimitError(DsimError):
    """A run has no room in this process. That says nothing about the simulated system, so a search must not skip it."""


class ProcessLimit(NamedTuple):
    """A resource limit of this process."""

    name: str
    ulimit_flag: str
    status_field: str
    """The field of `/proc/self/status` that counts against the limit."""
    size_bytes: int


def process_limits() -> list[ProcessLimit]:
    """Return the limits on this process's address space that are set."""
    # These have no such limits. A run calls this often, and an import that fails would search the disk each time.
    if sys.platform in ("win32", "emscripten"):
        return []
    import resource

    limits = (
        ProcessLimit("address space", "v", "VmSize", resource.getrlimit(resource.RLIMIT_AS)[0]),
        ProcessLimit("data size", "d", "VmData", resource.getrlimit(resource.RLIMIT_DATA)[0]),
    )
    return [limit for limit in limits if limit.size_bytes != resource.RLIM_INFINITY]


@cache
def has_strict_overcommit() -> bool:
    try:
        return (_PROC / "sys/vm/overcommit_memory").read_bytes().strip() == b"2"
    except OSError:
        return False


def is_limited() -> bool:
    return bool(process_limits()) or has_strict_overcommit()


def free_bytes() -> float:
    """Return how much more this process may map. That is infinite without a limit, and without Linux's `/proc`."""
    try:
        free = [limit.size_bytes - _read_bytes("self/status", limit.status_field) for limit in process_limits()]
        if has_strict_overcommit():
            free.append(_read_bytes("meminfo", "CommitLimit") - _read_bytes("meminfo", "Committed_AS"))
    except FileNotFoundError, PermissionError, KeyError:
        return math.inf
    return min(free, default=math.inf)


def _read_bytes(file: str, field: str) -> int:
    """Return a size that a file in `/proc` gives in kB. Raises: KeyError if the file lacks it."""
    if found := re.search(rb"%b:\s*(\d+) kB" % field.encode(), (_PROC / file).read_bytes()):
        return 1024 * int(found[1])
    raise KeyError(field)


def threads_that_fit(wanted: int) -> int:
    """Return how many of the wanted threads have room to simulate, which is at least one."""
    return max(int(min(free_bytes() / THREAD_BYTES, wanted)), 1)


def is_caused_by_limit(error: BaseException) -> bool:
    """Return whether an error probably means that a library or a thread had no room, which Python does not tell."""
    is_vague = isinstance(error, OSError) and error.errno is None
    is_failed_load = isinstance(error, ImportError | SystemError) and not isinstance(error, ModuleNotFoundError)
    is_failed_thread = isinstance(error, RuntimeError) and "can't start new thread" in str(error)
    return (is_vague or is_failed_load or is_failed_thread) and free_bytes() < _LARGEST_LIBRARY_BYTES


def memory_advice(threads: int = 1) -> str:
    """Return what to do about a failed allocation, while so many threads of this process simulate."""
    if limits := process_limits():
        named = " and ".join(
            f"the {limit.name} is limited to {limit.size_bytes / 1e9:.1f} GB (ulimit -{limit.ulimit_flag})"
            for limit in limits
        )
        advice = f"{named}; {_advise_higher_limit(min(limit.size_bytes for limit in limits), threads)}"
        if "pyarrow" in sys.modules and ARROW_POOL_VARIABLE not in os.environ:  # only a command sets it
            advice += f". PyArrow reserves 1 GB less if Python starts with {ARROW_POOL_VARIABLE}=system"
        return advice
    if has_strict_overcommit():
        return "the system's commit limit is reached (vm.overcommit_memory=2); use fewer --workers, or add swap"
    return "use fewer --workers or a smaller system, or add memory or swap"


def _advise_higher_limit(limit_bytes: int, threads: int) -> str:
    """Name a limit for the worst case, because what the rest of a run needs is unknown."""
    limit_gb = round(limit_bytes / 1e9, 1)
    advice = f"raise the limit to {max(LARGEST_GB * threads, math.ceil(2 * limit_gb))} GB"
    if limit_gb < USUAL_GB:
        advice += f" (most systems need only {USUAL_GB} GB)"
    # Each process has its own limit, so fewer workers only help if they are threads.
    return f"{advice}. {threads} workers share the limit, so fewer --workers need less" if threads > 1 else advice
