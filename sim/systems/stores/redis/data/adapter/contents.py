"""Read fakeredis's collections without a copy, and without the expiry of members, which would read the clock."""

from collections.abc import Iterator, Reversible

from fakeredis.model import ExpiringMembersSet, Hash, XStream, ZSet


def hash_fields(value: Hash) -> dict[bytes, bytes]:
    return value._values


def set_members(value: ExpiringMembersSet | ZSet) -> Reversible[bytes]:
    """Return the members in the order in which they were added."""
    return value._bylex if isinstance(value, ZSet) else value._values


def stream_ids(stream: XStream) -> Iterator[bytes]:
    return (key.encode() for key in stream._values_dict)


def stream_records(stream: XStream) -> Reversible[list[bytes]]:
    """Return the alternating fields and values of each record, in the order of `stream_ids`."""
    return stream._values_dict.values()


def last_stream_id(stream: XStream) -> bytes:
    """Return the id of the newest record, even if that has been deleted."""
    return stream._last_id.encode()
