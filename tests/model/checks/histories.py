"""Client histories of a correct lock, of any length, and a brute-force linearizability checker."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from sim.model.checks.events import UNKNOWN, LockLease, Operation
from sim.model.checks.linearizability import FREE, State, apply_operation, prepare_history


def slowly_linearizable(history: Sequence[Operation]) -> bool:
    """Every order of the answered operations with any of the unanswered ones."""
    return explained(prepare_history(history), FREE)


def explained(left: Sequence[Operation], state: State) -> bool:
    if all(operation.output is UNKNOWN for operation in left):
        return True
    for position, operation in enumerate(left):
        others = [*left[:position], *left[position + 1 :]]
        after = apply_operation(state, operation)
        is_next = not any(precedes(left, other, operation) for other in others)
        if is_next and after is not None and explained(others, after):
            return True
    return False


def precedes(history: Sequence[Operation], first: Operation, second: Operation) -> bool:
    """At equal times: the answered operations of one client in the order of the history, which may have equal ones."""
    if first.returned_s == second.called_s and first.client == second.client and second.output is not UNKNOWN:
        return next(operation is first for operation in history if operation is first or operation is second)
    return first.returned_s < second.called_s


def locks(seed: int, operations: int, clients: int, unanswered: float, early_s: float = 0.0) -> list[Operation]:
    """Clients of one lock with leases of 5 s, some of whom forget to release it. The server frees it when a lease is
    over, or up to `early_s` before."""
    ttl_s = 5.0
    random = np.random.default_rng(seed)
    free_at_s = [0.0] * clients
    times = []
    for _ in range(operations):
        client = int(np.argmin(free_at_s))
        called_s = free_at_s[client]
        effect_s = called_s + random.exponential(0.5)
        answer_s = effect_s + random.exponential(0.5)
        free_at_s[client] = answer_s + random.exponential(1.0)
        times.append((effect_s, client, called_s, answer_s))
    holder, until_s, token = "", 0.0, 0
    mine: dict[int, LockLease] = {}
    history = []
    for number, (effect_s, client, called_s, answer_s) in enumerate(sorted(times)):
        if effect_s >= until_s - early_s * random.random():
            holder = ""
        lease = mine.pop(client, None)
        output: object
        if lease is None:
            kind, lease = "acquire", LockLease(f"l{number}", ttl_s, called_s)
            output = None if holder else token + 1
            if not holder:
                holder, until_s, token = lease.name, effect_s + ttl_s, token + 1
        else:
            kind = "release" if random.random() < 0.4 else "renew"
            output = holder == lease.name
            if output and kind == "release":
                holder = ""
            elif output:
                until_s = effect_s + ttl_s
        is_known = random.random() >= unanswered
        answer = {"output": output, "returned_s": answer_s} if is_known else {"output": UNKNOWN, "returned_s": np.inf}
        history.append(Operation(f"c{client}", "k", kind, lease, called_s=called_s, **answer))
        goes_on = is_known and output not in (None, False) and kind != "release" and random.random() < 0.9
        if goes_on:
            mine[client] = replace(lease, since_s=called_s)
    return sorted(history, key=lambda operation: operation.called_s)
