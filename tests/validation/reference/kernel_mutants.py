"""Mutants of the kernel's source, which the comparison with the reference simulator must catch.

`NUMBA_DISABLE_JIT=1 python -m tests.validation.reference.kernel_mutants` applies them one by one to the interpreted
kernel and prints the first random model that catches each; the exit status is 1 if one survives.
"""

import importlib
import inspect
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from textwrap import dedent
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

import numpy as np

from sim.kernel.rpc import hooked

SEEDS = (*dict.fromkeys((1, 0, 2, 3, 8, 24, 46, 68, 79, 84, 89, *range(60))),)
"""Those first that told when the mutants were planted."""


class Mutant(NamedTuple):
    module: str
    function: str
    right: str
    wrong: str
    hedges: bool = False
    """Is it about hedged calls?"""


MUTANTS = {
    "a full queue takes one more": Mutant(
        "sim.kernel.rpc.admission", "has_capacity", "< instance.queue_bound", "<= instance.queue_bound"
    ),
    "workers take the last in the queue": Mutant(
        "sim.kernel.rpc.admission",
        "dequeue_next_request",
        "following = instance.queue_head",
        "following = instance.queue_tail",
    ),
    "one retry too many": Mutant("sim.model.filters.retry", "RetryFilter.next_attempt", "sent >= ", "sent > "),
    "back-off grows one retry early": Mutant(
        "sim.model.filters.retry", "RetryFilter.next_attempt", "(1.0 * (sent - 1))", "(1.0 * sent)"
    ),
    "fair shares are not given back": Mutant(
        "sim.kernel.resources.processors",
        "max_min_fair_level",
        "level = left / unmet_weight",
        "return left / unmet_weight",
    ),
    "paused processes compute on": Mutant(
        "sim.kernel.resources.pauses", "update_core_cap", "is_paused(S, host)", "False"
    ),
    "pauses do not stop handlers": Mutant(
        "sim.kernel.resources.pauses",
        "targets_paused_process",
        "    if kind == REPLY:",
        "    if kind == 4:\n        return False\n    if kind == REPLY:",
    ),
    "timeouts that strike in a pause are lost": Mutant(
        "sim.engine.kernel_loop.dispatch", "expire_after_pause", "== codes.EXPIRED_IN_PAUSE", "== 9"
    ),
    "a crash forgets who waits at the door": Mutant(
        "sim.kernel.resources.pauses", "targets_paused_process", "(instance.down > 0 and node.paused == 0)", "False"
    ),
    "running bursts do not notice a slowdown": Mutant(
        "sim.kernel.resources.processors", "update_speed", "grant_cores(S, row, instance.share)", "pass"
    ),
    "speed is ignored": Mutant("sim.kernel.resources.processors", "grant_cores", " * instance.speed", ""),
    "a dead host answers": Mutant("sim.kernel.rpc.servers", "kill_task", "if silent:", "if False:"),
    "a timeout stops the callee": Mutant(
        "sim.engine.kernel_loop.dispatch",
        "time_out_attempt",
        "    if S.task[row].state == codes.SILENT",
        "    handle_cancel(S, row)\n    if S.task[row].state == codes.SILENT",
    ),
    "a join fails late": Mutant(
        "sim.kernel.rpc.servers",
        "end_branch",
        "waiting.join_open < max(waiting.join_needed, 1)",
        "waiting.join_open == 0",
    ),
    "cancel messages are lost": Mutant(
        "sim.kernel.rpc.call_completion", "cancel_attempts", "elif notify", "elif not notify"
    ),
    "responses draw the request's latency": Mutant(
        "sim.kernel.rpc.latency", "attempt_latency", "NETWORK_BACK if back else", ""
    ),
    "kept draws are fresh": Mutant("sim.kernel.rpc.calls", "send_attempt", "derive(call.kept, ZERO)", "attempt_key"),
    "loop turns repeat their draws": Mutant(
        "sim.model.steps.repeat", "end_iteration", "task.visit += ONE", "task.visit += ONE * 0"
    ),
    "a balancer survives its client": Mutant(
        "sim.kernel.rpc.servers", "crash_instance", "reset_channel(S, channel)", "pass"
    ),
    "one hedge too many": Mutant("sim.model.filters.hedge", "Hedge.next_attempt", "sent >= ", "sent > ", hedges=True),
    "a failure does not hurry the next hedge": Mutant(
        "sim.model.filters.hedge", "Hedge.next_attempt", " if failure == UNDER_WAY else 0.0", "", hedges=True
    ),
    "other hedges run on": Mutant(
        "sim.kernel.rpc.call_completion", "end_attempt", "wait_s == filters.CANCEL_OTHERS)", "0)", hedges=True
    ),
    "hedges leave at the old time too": Mutant(
        "sim.kernel.rpc.client_queues", "schedule_attempt", "call.generation += 1", "pass", hedges=True
    ),
    "an event loop takes the last": Mutant(
        "sim.kernel.resources.processors",
        "remove_running_burst",
        "else instance.queue_head",
        "else instance.queue_tail",
    ),
}


@contextmanager
def planted(mutant: Mutant) -> Iterator[None]:
    """The mutant in place of the right function, wherever that is known."""
    home = importlib.import_module(mutant.module)
    owner, _, name = mutant.function.rpartition(".")
    place = getattr(home, owner) if owner else home
    right = getattr(place, name)
    source = dedent(inspect.getsource(right))
    assert mutant.right in source, f"{mutant.function} has changed: {mutant.right!r} is not in it"
    text = source[source.index("def ") :].replace(mutant.right, mutant.wrong)
    space: dict[str, FunctionType] = {}
    exec(compile(text, f"<mutant of {mutant.function}>", "exec"), home.__dict__, space)
    wrong = space[name]
    if owner:
        is_hook = isinstance(inspect.getattr_static(place, name), staticmethod)
        setattr(place, name, staticmethod(wrong) if is_hook else wrong)
        hooked._address_cache.pop(place, None)
        try:
            yield
        finally:
            setattr(place, name, staticmethod(right) if is_hook else right)
            hooked._address_cache.pop(place, None)
        return
    kinds = [kind for kind in vars(home).values() if isinstance(kind, type) and issubclass(kind, hooked.HookPlugin)]
    hooks = [(kind, hook) for kind in kinds for hook in kind.hooks if getattr(kind, hook, None) is right]
    _rebind_in_all_modules(right, wrong)
    for kind, hook in hooks:
        setattr(kind, hook, staticmethod(wrong))
    try:
        yield
    finally:
        _rebind_in_all_modules(wrong, right)  # also in the modules that were imported meanwhile
        for kind, hook in hooks:
            setattr(kind, hook, staticmethod(right))


def _rebind_in_all_modules(old: FunctionType, new: FunctionType) -> None:
    for path, module in list(sys.modules.items()):
        if path.startswith(("sim", "tests")):
            for name in (old.__name__, *_function_aliases(module)):
                if vars(module).get(name) is old:
                    setattr(module, name, new)


@cache
def _function_aliases(module: ModuleType) -> list[str]:
    """Return the globals of a module that hold a function with another name."""
    return [name for name, value in vars(module).items() if callable(value) and getattr(value, "__name__", "") != name]


@cache
def _reference_run(seed: int, has_hedges: bool) -> tuple[Any, Any]:
    """Return a random model and its requests in the reference model."""
    from tests.validation.reference.generate import random_model
    from tests.validation.reference.hedges import with_hedges
    from tests.validation.reference.model import simulate

    model = with_hedges(random_model(seed)) if has_hedges else random_model(seed)
    return model, simulate(model)


def first_seed_that_tells(mutant: Mutant) -> str | None:
    from tests.validation.reference.compare import differences
    from tests.validation.reference.kernel import kernel_rows

    for seed in SEEDS:
        model, expected = _reference_run(seed, mutant.hedges)
        with planted(mutant), np.errstate(all="ignore"):
            try:
                wrong = differences(model, expected, kernel_rows(model))
            except (AssertionError, IndexError) as error:
                return f"seed {seed}: {type(error).__name__}"
        if wrong:
            return f"seed {seed}: {len(wrong)} requests differ"
    return None


def main() -> int:
    unnoticed = 0
    for name, mutant in MUTANTS.items():
        told = first_seed_that_tells(mutant)
        unnoticed += told is None
        print(f"{name}: {told or 'unnoticed'}", flush=True)
    return 1 if unnoticed else 0


if __name__ == "__main__":
    sys.exit(main())
