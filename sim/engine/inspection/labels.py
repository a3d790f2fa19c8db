"""Short texts for the messages of built-in protocols."""

import re
from typing import Any

from sim.engine.daemons import RpcResult
from sim.engine.observed.journal import JournalEntry

SUBJECTS = "target", "node", "instance", "service", "lease", "session", "key", "prefix", "why"
"""The fields that say what a message is about; the first that it has is shown."""
LOCK_TEXTS = {event: f"{event} lock {{}}" for event in ("acquired", "released", "lost")} | {
    "expired": "lease on {} expired",
    "accepted": "write accepted",
    "stale": "stale write accepted",
    "fenced": "write rejected",
}
EXPIRED_LEASES, OUTDATED_KEYS = "expired lease", "out of date"
"""The fields that tell what an instance itself does not know."""
STALE_READ = "stale read"
ALERTS = EXPIRED_LEASES, OUTDATED_KEYS, STALE_READ, LOCK_TEXTS["stale"]
"""The labels of fields, and the texts of events up to a comma, that mean wrong data or a wrong belief."""


def lock_text(entry: JournalEntry) -> str:
    """Return a lock's event in words, or "" for any other entry."""
    if not entry.is_lock_event or entry.event not in LOCK_TEXTS:
        return ""
    return f"{LOCK_TEXTS[entry.event].format(entry.key)}, token {entry.detail.split()[1]}"


def message_text(message: Any) -> str:
    """Return a message's class in words, with its subject and term. A message can give its own `_label`."""
    if isinstance(message, RpcResult):
        return message.outcome if message.message is None or message.message is True else message_text(message.message)
    if type(message) in (tuple, list):
        return ", ".join(map(message_text, message[:3])) + (", …" if len(message) > 3 else "") or "empty"
    if hasattr(message, "command"):
        return message_text(message.command)
    if not type(message).__module__.startswith("sim.systems"):
        return "ping" if message is None else str(message)
    name = getattr(message, "_label", None) or re.sub("(?<=[a-z])(?=[A-Z])", " ", type(message).__name__).lower()
    subject = next((value for field in SUBJECTS if isinstance(value := getattr(message, field, None), str)), "")
    subject = "" if "#" in subject else subject  # an internal identifier
    term = getattr(message, "term", None)
    return f"{name} {subject}".strip() + (f", term {term}" if term else "")
