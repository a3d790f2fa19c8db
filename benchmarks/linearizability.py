"""How the linearizability check grows with the history, and whether it agrees with Porcupine.

    python -m benchmarks.linearizability [A_CLONE_OF_PORCUPINE]

The clone of github.com/anishathalye/porcupine provides Jepsen's histories of etcd, and their expected verdicts.
"""

import re
import sys
import time
from collections import Counter
from itertools import count
from pathlib import Path
from statistics import median

import numpy as np

from sim.systems.workloads.register import Register, apply_to_register, is_read_only
from sim.workloads import Operation, check_linearizable

LENGTH, CLIENTS, ROUNDS = 3000, 5, 7


def valid_history(length: int, endpoints: list[str], unknown: float, seed: int = 1) -> list[Operation]:
    """Return a history of one key. Half of the operations with an unknown outcome take effect."""
    random, history, value = np.random.default_rng(seed), list[Operation](), None
    latest = None  # the value that clients saw last, which `KeyValue` compares with
    called: dict[int, Operation] = {}
    applied: dict[int, Operation] = {}
    for step in count():
        client = int(random.integers(CLIENTS))
        if one := applied.pop(client, None):
            if random.random() < unknown / 2:
                one.result = None
            else:
                one.status, one.end, one.returned_s = "ok", step, step
                latest = one.result if one.endpoint == "read" else one.args[-1] if one.result else latest
        elif one := called.pop(client, None):
            if random.random() >= unknown / 2:
                value, one.result = apply_to_register(value, one.endpoint, *one.args)
                applied[client] = one
        elif len(history) < length:
            endpoint = endpoints[random.integers(len(endpoints))]
            args = {"read": (0,), "write": (0, step), "cas": (0, latest, step)}[endpoint]
            called[client] = Operation(str(client), endpoint, args, step, step)
            history.append(called[client])
        elif not (called or applied):
            break
    return history


def check_s(history: list[Operation]) -> float:
    started_s = time.process_time()
    assert not Register(history).nonlinearizable()
    return time.process_time() - started_s


def read_jepsen_log(text: str) -> list[Operation]:
    history, pending = [], {}
    for step, (client, kind, endpoint, value) in enumerate(re.findall(r"- (\d+)\s+:(\w+)\s+:(\w+)\s+(.*)", text)):
        numbers = [int(number) for number in re.findall(r"\d+", value)]
        if kind == "invoke":
            pending[client] = Operation(client, endpoint, (0, *numbers), step, step)
            history.append(pending[client])
        elif "timed-out" not in value:
            one = pending.pop(client)
            one.status, one.end = "ok", step
            one.result = kind == "ok" if endpoint == "cas" else next(iter(numbers), None)
    return history


def compare_with_porcupine(clone: Path) -> None:
    verdicts, started_s = Counter[str](), time.process_time()
    tests = (clone / "porcupine_test.go").read_text(encoding="utf-8")
    for number, expected in re.findall(r"^\tcheckJepsen\(t, (\d+), (\w+)\)", tests, re.MULTILINE):
        history = read_jepsen_log((clone / f"test_data/jepsen/etcd_{number:0>3}.log").read_text(encoding="utf-8"))
        found = next(check_linearizable(history, None, apply_to_register, is_read_only=is_read_only), None)
        verdict = "true" if found is None else "undecided" if found.is_undecided else "false"
        verdicts[f"expected {expected}, found {verdict}"] += 1
    print(f"Porcupine: {dict(verdicts)} in {time.process_time() - started_s:.1f} s")


def main() -> None:
    for clone in sys.argv[1:]:
        compare_with_porcupine(Path(clone))
    for endpoints in ["read", "write"], ["read", "write", "cas"]:
        for unknown in 0.0, 0.02:
            short, long = (valid_history(length, endpoints, unknown) for length in (LENGTH, 10 * LENGTH))
            pairs = [(check_s(short), check_s(long)) for _ in range(ROUNDS)]
            long_s, ratio = median(pair[1] for pair in pairs), median(pair[1] / pair[0] for pair in pairs)
            label = f"{', '.join(endpoints)}, {unknown:.0%} timeouts"
            print(f"{label}: {len(long):,} operations in {long_s:.2f} s, {ratio:.1f} times as long as a tenth")


if __name__ == "__main__":
    main()
