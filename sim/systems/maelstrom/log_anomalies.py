"""The checks of the workload `kafka`, under the names that `jepsen/tests/kafka.clj` gives them.

Offsets may have gaps, so a message is known to exist only if a send or a poll has returned its offset.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain
from math import inf
from typing import Any

from sim.systems.workloads.applications import Delivery
from sim.systems.workloads.history import NO_FINAL_READ, Operation, Violation, final_results, successful

Anomalies = Iterator[tuple[str, str]]


def polled(poll: Operation) -> dict[str, list[Any]]:
    """Return the pairs of offset and message, for each key that has any."""
    return {key: pairs for key, pairs in (poll.result or {}).items() if pairs}


def first_anomalies(history: Sequence[Operation]) -> Iterator[Violation]:
    """Yield one violation of each kind."""
    logs, texts = Logs(history), dict[str, str]()
    for name, text in chain(logs.conflicts(), logs.deliveries(), logs.polls(), logs.sends(), logs.commits()):
        texts.setdefault(name, text)
    yield from (Violation(f"{name}: {text}") for name, text in texts.items())
    if successful(history, "send") and not final_results(history):
        yield NO_FINAL_READ


def _label(operation: Operation) -> str:
    call = operation if operation.endpoint == "send" else f"{operation.endpoint} at {operation.instance}"
    return f"{call} ({operation.called_s:.4f} s)"


class Logs:
    def __init__(self, history: Sequence[Operation]) -> None:
        self._history = history
        self._sends = {one.args: one for one in history if one.endpoint == "send"}
        self._records: dict[tuple[str, int, int], Operation] = {}
        """The first operation that returned each key, offset and message."""
        self._polled: set[tuple[str, int]] = set()
        for send in successful(history, "send"):
            self._records[send.args[0], send.result, send.args[1]] = send
        for poll in successful(history, "poll"):
            for key, pairs in polled(poll).items():
                for offset, message in pairs:
                    self._records.setdefault((key, offset, message), poll)
                    self._polled.add((key, message))
        self._offsets = defaultdict[str, list[int]](list)
        for key, offset in sorted({record[:2] for record in self._records}):
            self._offsets[key].append(offset)

    def _between(self, key: str, low: int, high: int) -> list[int]:
        offsets = self._offsets[key]
        return offsets[bisect_right(offsets, low) : bisect_left(offsets, high)]

    def conflicts(self) -> Anomalies:
        contents: dict[tuple[str, int], tuple[int, Operation]] = {}
        for (key, offset, message), operation in self._records.items():
            other, witness = contents.setdefault((key, offset), (message, operation))
            if other != message:
                both = f"{other} for {_label(witness)}, but {message} for {_label(operation)}"
                yield "inconsistent-offsets", f"offset {offset} of key {key!r} holds {both}"

    def deliveries(self) -> Anomalies:
        """Check the logs as a queue that has delivered each polled message once for each of its offsets."""
        delivered = [(key, message) for key, _, message in self._records if (key, message) in self._polled]
        history = [replace(send, endpoint="publish", args=(send.args,)) for send in self._sends.values()]
        history.append(Operation("", "delivered", (), inf, inf, status="ok", result=delivered, is_final=True))
        for violation in Delivery().check_no_duplicate_messages(history):
            send = self._sends[violation.operations[0].args[0]]
            key, message = send.args
            offsets = [offset for offset in self._offsets[key] if (key, offset, message) in self._records]
            yield "duplicate", f"the message of {_label(send)} has the offsets {offsets}"
        answered = {key for poll in final_results(self._history) for key in poll.args[0]}
        for violation in Delivery().check_no_lost_messages(history) if answered else ():
            send = self._sends[violation.operations[0].args[0]]
            reason = "no poll returned it" if send.args[0] in answered else "all final polls of its key failed"
            yield "lost-write", f"{_label(send)} was acknowledged, but {reason}"

    def polls(self) -> Anomalies:
        for poll in successful(self._history, "poll"):
            for key, pairs in polled(poll).items():
                start = poll.args[0].get(key, pairs[0][0])
                for name, text in self._check_pairs(key, start, pairs, poll):
                    yield name, f"{_label(poll)}, for key {key!r} from offset {start}, returned {text}"

    def _check_pairs(self, key: str, start: int, pairs: list[Any], poll: Operation) -> Anomalies:
        previous = start - 1
        for offset, message in pairs:
            if (send := self._sends.get((key, message))) is None or send.start > poll.end:
                yield "garbage", f"the message {message}, which nobody had sent to that key"
            elif send.status == "failed":
                yield "G1a", f"the message of {_label(send)}"
            if offset <= previous:
                yield "nonmonotonic-poll", f"offset {offset} where at least {previous + 1} was due"
            elif skipped := self._between(key, previous, offset):
                yield "poll-skip", f"offset {offset} without offset {skipped[0]}"
            previous = offset

    def sends(self) -> Anomalies:
        latest: dict[tuple[str, str], Operation] = {}
        for send in successful(self._history, "send"):
            if (earlier := latest.get((send.session, send.args[0]))) and send.result <= earlier.result:
                yield "nonmonotonic-send", f"{send.session} got {_label(earlier)}, and then {_label(send)}"
            latest[send.session, send.args[0]] = send

    def commits(self) -> Anomalies:
        """Maelstrom documents that a new consumer must not start beyond an unprocessed message, but has no check."""
        commits = defaultdict[str, list[Operation]](list)
        for commit in (one for one in self._history if one.endpoint == "commit_offsets"):
            for key in commit.args[0]:
                commits[key].append(commit)
        for listing in successful(self._history, "list_committed_offsets"):
            for key, offset in listing.result.items():
                highest = max((one.args[0][key] for one in commits[key] if one.start < listing.end), default=-1)
                if skipped := self._between(key, highest, offset):
                    text = f"returned {offset} for key {key!r}, but nobody had committed offset {skipped[0]}"
                    yield "commit-skip", f"{_label(listing)} {text}"
