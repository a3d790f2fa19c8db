"""The Redis serialization protocol, RESP2 and RESP3: read a client's commands, and write the server's replies."""

from sim.systems.stores.redis.data.replies import ErrorReply, PushReply, Reply, bytes_of


def parse_commands(data: bytes) -> tuple[list[list[bytes]], bytes]:
    """Return the words of each complete command, and the rest. Raises: ValueError if the data is not RESP."""
    commands, position = [], 0
    while command := _parse_command(data, position):
        words, position = command
        commands.append(words)
    return commands, data[position:]


def _parse_command(data: bytes, position: int) -> tuple[list[bytes], int] | None:
    if not (header := _parse_length(data, position, b"*")):
        return None
    words, (count, position) = [], header
    for _ in range(count):
        if not (header := _parse_length(data, position, b"$")):
            return None
        length, start = header
        words.append(data[start : start + length])
        position = start + length + len(b"\r\n")
    if not words:
        raise ValueError("an empty command")
    return (words, position) if position <= len(data) else None


def _parse_length(data: bytes, position: int, marker: bytes) -> tuple[int, int] | None:
    """Return the number in a line such as `$5`, and the position after the line."""
    if position < len(data) and not data.startswith(marker, position):
        raise ValueError(f"expected {marker!r}")
    if (end := data.find(b"\r\n", position)) < 0:
        return None
    if not (digits := data[position + 1 : end]).isdigit():
        raise ValueError("expected a length")
    return int(digits), end + len(b"\r\n")


def serialize(reply: Reply, protocol: int) -> bytes:
    match reply:
        case bytes():
            return b"$%d\r\n%s\r\n" % (len(reply), reply)
        case str():
            return b"+%s\r\n" % _one_line(reply)
        case int():
            return b":%d\r\n" % reply
        case None:
            return b"_\r\n" if protocol == 3 else b"$-1\r\n"
        case float():
            return b",%r\r\n" % reply
        case ErrorReply():
            return b"-%s\r\n" % _one_line(reply.text)
        case list():
            header, items = b"*%d\r\n" % len(reply), reply
        case PushReply():
            header, items = b">%d\r\n" % len(reply.items), reply.items
        case dict():
            header, items = b"%%%d\r\n" % len(reply), [item for pair in reply.items() for item in pair]
        case _:
            raise TypeError(f"only self.redis() gets {reply!r}")
    return header + b"".join(serialize(item, protocol) for item in items)


def _one_line(text: str) -> bytes:
    return bytes_of(text.replace("\r", " ").replace("\n", " "))
