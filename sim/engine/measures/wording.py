"""Clauses about the values of measures. Verdicts and chart titles share them."""

import re

_SUBJECTS = {
    "requests with all their work done": "share of work done",
    "throttled": "throttled time",
}
"""Noun phrases for the labels that suit only a column heading."""
_END_OF_HEAD = re.compile(r" (?:of|for|to|until|with|that|if|in|per) ")


def subject(label: str) -> str:
    """Return a measure's label as the subject of a sentence."""
    until_done = re.sub(r"^time (until all work is done), (\S+)$", r"\2 \1", label)
    return _SUBJECTS.get(label, until_done)


def is_plural(noun_phrase: str) -> bool:
    """Return whether the head of a phrase is plural, as in `requests to the new version` but not `p99 of users`."""
    head = _END_OF_HEAD.split(noun_phrase)[0]
    return head == "they" or any(re.search(r"[a-z][^su']s$", word) for word in head.split())


def value_clause(noun_phrase: str, value: str) -> str:
    """Return `p99 is 20 ms`."""
    return f"{noun_phrase} {'are' if is_plural(noun_phrase) else 'is'} {value}"


def change_clause(noun_phrase: str, old: str, new: str, *, rises: bool) -> str:
    """Return `p99 rises from 20 ms to 45 ms`, or `p99 rises to 45 ms` if `old` is empty."""
    verb = ("rise" if rises else "fall") + ("" if is_plural(noun_phrase) else "s")
    return f"{noun_phrase} {verb}{f' from {old}' if old else ''} to {new}"
