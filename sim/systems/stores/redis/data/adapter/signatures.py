"""The arguments, keys and flags of commands, as fakeredis declares them."""

from collections.abc import Collection

from fakeredis._command_args_parsing import Int
from fakeredis._commands import SUPPORTED_COMMANDS, Key, Signature
from fakeredis.model import get_command_info


def signature_of(command: str) -> Signature:
    return SUPPORTED_COMMANDS[command]


def arity_and_flags(command: str) -> tuple[int, Collection[bytes]]:
    """Return these fields of COMMAND INFO. The arity includes the name, and is negative if it is a minimum."""
    info = get_command_info(command.encode())
    return (info.arity, info.flags) if info else (-len(command.split()), ())


def keys_among(signature: Signature, args: list[bytes]) -> list[bytes]:
    return signature.keys(args)


def starts_with_only_key(signature: Signature) -> bool:
    types: tuple[object, ...] = *signature.fixed, *signature.repeat
    return bool(signature.fixed) and [at for at, kind in enumerate(types) if isinstance(kind, Key)] == [0]


def takes_integer(signature: Signature, position: int) -> bool:
    """Return whether a required argument is an integer."""
    types: tuple[object, ...] = signature.fixed
    return Int in types[position : position + 1]
