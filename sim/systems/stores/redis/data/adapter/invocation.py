"""Call one of fakeredis's commands: convert its arguments, look up its keys, and store those that it has changed.

fakeredis's own dispatcher also serves other kinds of server and keyspace notifications, and takes twice as long.
"""

from collections.abc import Callable
from functools import lru_cache
from itertools import chain, cycle, islice
from typing import Any, NamedTuple

from fakeredis import _msgs as messages
from fakeredis._commands import Key, Signature
from fakeredis._core import CommandItem, Database
from fakeredis._helpers import SimpleError


class Parameters(NamedTuple):
    """The positions of the arguments that are not passed as plain bytes."""

    converted: list[tuple[int, Callable[[bytes], object]]]
    keys: list[tuple[int, Key]]


@lru_cache(maxsize=1024)
def _parameters(signature: Signature, count: int) -> Parameters:
    signature.check_arity(range(count))
    kinds: list[tuple[int, Any]] = list(enumerate(islice(chain(signature.fixed, cycle(signature.repeat)), count)))
    keys = [(position, kind) for position, kind in kinds if isinstance(kind, Key)]
    others = [(position, kind) for position, kind in kinds if kind is not bytes and not isinstance(kind, Key)]
    return Parameters([(position, kind.decode) for position, kind in others], keys)


def invoke(command: Callable[..., object], signature: Signature, database: Database, args: list[bytes]) -> object:
    """Return a command's result, or its error."""
    values: list[object] = [*args]
    items: list[CommandItem] = []
    try:
        converted, keys = _parameters(signature, len(args))
        for position, convert in converted:
            values[position] = convert(args[position])
        for position, key in keys:
            entry, empty = database.get(args[position]), None
            if entry is not None:
                if key.type_ is not None and type(entry.value) is not key.type_:
                    return SimpleError(messages.WRONGTYPE_MSG)
            elif key.missing_return is not Key.UNSPECIFIED:
                return key.missing_return
            elif key.type_ and key.type_ is not bytes and messages.FLAG_DO_NOT_CREATE not in signature.flags:
                empty = key.type_()
            values[position] = item = CommandItem(args[position], database, entry, empty)
            items.append(item)
        result = command(*values)
    except SimpleError as error:
        result = error
    for item in items:
        if item._modified:
            item.db.store(item.key, item._value, item._expireat)  # type: ignore[attr-defined]
    return result
