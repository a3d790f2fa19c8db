"""Settings for the processes that dsim owns: the command line and its workers. Library calls never apply them."""

import atexit
import gc
import os

from sim.core.address_space.limits import ARROW_POOL_VARIABLE, process_limits

GC_THRESHOLDS = 5_000, 5, 3
"""Garbage collector thresholds for simulating. Python's defaults (700, 10, 10) cost a tenth of the time of a run with
many control messages. With these, the young generation is collected less often, and the oldest equally often."""


def prepare_for_imports() -> None:
    """Prepare the process for its imports, which create 200,000 objects and no garbage.

    The garbage collector hardly runs until `enable_garbage_collector` is called, and skips its final pass at exit.
    """
    gc.set_threshold(1_000_000)
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # its idle threads spin, and runs are spread over processes
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")  # looking for them reads every installed package
    if process_limits():
        os.environ.setdefault(ARROW_POOL_VARIABLE, "system")
    atexit.register(gc.freeze)


def enable_garbage_collector() -> None:
    """Enable the garbage collector for simulating. Call this after the imports: existing objects are never scanned."""
    gc.freeze()
    gc.set_threshold(*GC_THRESHOLDS)
    gc.enable()
