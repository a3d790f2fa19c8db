"""The value of a Redis key: its size, and its form in scenario files and checks. The types are those of fakeredis."""

from collections.abc import Reversible
from dataclasses import dataclass
from itertools import islice
from math import inf

from sim.systems.stores.redis.data.adapter.contents import hash_fields, set_members, stream_ids, stream_records
from sim.systems.stores.redis.data.adapter.names import ExpiringMembersSet, Hash, XStream, ZSet
from sim.systems.stores.redis.data.replies import bytes_of, text_of

MEMBER_BYTES = 16
"""The assumed overhead of each member of a collection."""
SAMPLED_MEMBERS = 32
Value = bytes | list[bytes] | Hash | ExpiringMembersSet | ZSet | XStream


class TypedBytes(bytes):
    """The argument of SET for the value of a plain call. `text` remembers the Python object."""

    text: str


@dataclass(slots=True)
class Entry:
    """fakeredis reads and writes the first two fields."""

    value: Value
    expireat: float | None = None
    """The expiry on the server's wall clock, in seconds since 1970."""
    expires_s: float = inf
    """The same moment in simulated time, as it was when the key was last written."""
    typed: TypedBytes | None = None
    """What a plain call has set. It counts as long as the value is unchanged."""


def size_bytes(value: Value) -> int:
    """Return the size of a string or a collection. That of a large collection is estimated from its last members."""
    if isinstance(value, bytes):
        return len(value)
    match value:
        case list():
            sampled_bytes = _last_bytes(value)
        case Hash():
            sampled_bytes = _last_bytes(hash_fields(value)) + _last_bytes(hash_fields(value).values())
        case ExpiringMembersSet() | ZSet():
            sampled_bytes = _last_bytes(set_members(value))
        case XStream():
            sampled_bytes = sum(map(_last_bytes, islice(reversed(stream_records(value)), SAMPLED_MEMBERS)))
    count = len(value)
    return count * MEMBER_BYTES + sampled_bytes * max(count, SAMPLED_MEMBERS) // SAMPLED_MEMBERS


def _last_bytes(members: Reversible[bytes]) -> int:
    return sum(map(len, islice(reversed(members), SAMPLED_MEMBERS)))


def plain_value(value: Value) -> object:
    """Return a string, a list for a list or a set, or a dict for a hash, a sorted set or a stream."""
    match value:
        case bytes():
            return text_of(value)
        case list():
            return list(map(text_of, value))
        case Hash():
            return {text_of(field): text_of(text) for field, text in hash_fields(value).items()}
        case ExpiringMembersSet():
            return list(map(text_of, set_members(value)))
        case ZSet():
            return {text_of(member): score for member, score in value.items()}
        case XStream():
            records = (list(map(text_of, words)) for words in stream_records(value))
            fields = (dict(zip(words[::2], words[1::2], strict=True)) for words in records)
            return dict(zip(map(text_of, stream_ids(value)), fields, strict=True))


def initial_value(given: str | list[str] | dict[str, str]) -> Value:
    if isinstance(given, str):
        return bytes_of(given)
    if isinstance(given, list):
        return list(map(bytes_of, given))
    fields = Hash()
    for field, text in given.items():
        fields[bytes_of(field)] = bytes_of(text)
    return fields
