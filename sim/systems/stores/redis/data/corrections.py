"""Where a command of fakeredis 2.42 differs from Redis 7.4, or its result would differ between two runs.

`tests/validation/real/test_redis_commands.py` compares the corrected commands with a real server.
"""

from collections.abc import Callable
from itertools import takewhile
from math import inf
from typing import TYPE_CHECKING, Any

from sim.systems.stores.redis.data.adapter.names import (
    INDEX_NEGATIVE_ERROR_MSG,
    OK,
    WRONGTYPE_MSG,
    Hash,
    Int,
    SimpleError,
    Timeout,
    XStream,
)
from sim.systems.stores.redis.data.commands import command_kind
from sim.systems.stores.redis.data.numbers import float_sum
from sim.systems.stores.redis.data.replies import text_of
from sim.systems.stores.redis.data.values import TypedBytes

if TYPE_CHECKING:
    from sim.systems.stores.redis.data.session import Session

Run = Callable[[list[bytes]], object]
"""Runs fakeredis's command with some arguments, and returns its result or its error."""
Correction = Callable[["Session", list[bytes], Run], object]
CORRECTIONS: dict[str, Correction] = {}


def corrects(*names: str) -> Callable[[Correction], Correction]:
    def register(correction: Correction) -> Correction:
        CORRECTIONS.update(dict.fromkeys(names, correction))
        return correction

    return register


def corrected_error(error: SimpleError, command: str) -> SimpleError:
    if error.value.startswith("ERR invalid expire time in "):
        return SimpleError(f"ERR invalid expire time in '{command}' command")
    return error


def _unnoticed(session: Session, args: list[bytes], run: Run, applies: Callable[[object], bool]) -> object:
    """Run a command. If its result meets a condition, it does not abort the transactions that watch its keys."""
    changed_before = len(session.keyspace.changed)
    if applies(result := run(args)):
        del session.keyspace.changed[changed_before:]
    return result


# Strings and collections


@corrects("sadd", "lpop", "rpop")
def _ignore_empty_change(session: Session, args: list[bytes], run: Run) -> object:
    return _unnoticed(session, args, run, lambda result: result in (0, []))


@corrects("smove")
def _ignore_move_within_set(session: Session, args: list[bytes], run: Run) -> object:
    return _unnoticed(session, args, run, lambda result: args[0] == args[1])


@corrects("smembers", "sdiff", "sinter", "sunion")
def _sort_members(session: Session, args: list[bytes], run: Run) -> object:
    """Their order would follow Python's hash seed."""
    return sorted(members) if isinstance(members := run(args), list) else members


@corrects("set")
def _keep_python_type(session: Session, args: list[bytes], run: Run) -> object:
    """fakeredis takes only exact `bytes` for a string."""
    value, changed = args[1], session.keyspace.changed
    typed, changed_before = value if isinstance(value, TypedBytes) else None, len(changed)
    result = run(args if typed is None else [args[0], bytes(value), *args[2:]])
    if len(changed) > changed_before and (entry := session.keyspace.entries.get(changed[-1])):
        entry.typed = typed
    return result


@corrects("blmove")
def _block_on_missing_source(session: Session, args: list[bytes], run: Run) -> object:
    timeout_s = Timeout.decode(args[-1])
    if (result := run(args)) is None:
        session.block_s = timeout_s or inf
    return result


@corrects("lmpop", "blmpop")
def _save_popped_list(session: Session, args: list[bytes], run: Run) -> object:
    if isinstance(result := run(args), list | tuple) and (entry := session.entry(result[0])):
        session.keyspace.save(session.name_of(result[0]), entry if entry.value else None)
    return result


@corrects("setrange")
def _check_offset_before_type(session: Session, args: list[bytes], run: Run) -> object:
    return SimpleError("ERR offset is out of range") if Int.decode(args[1]) < 0 else run(args)


@corrects("getex")
def _ignore_needless_options(session: Session, args: list[bytes], run: Run) -> object:
    entry = session.entry(args[0])
    is_needless = entry is not None and entry.expireat is None and [word.lower() for word in args[1:]] == [b"persist"]
    result = run(args[:1] if is_needless else args)
    is_bad_time = isinstance(result, SimpleError) and "expire time" in result.value
    return None if is_bad_time and entry is None else result


@corrects("expire", "pexpire", "expireat", "pexpireat")
def _name_conflicting_options(session: Session, args: list[bytes], run: Run) -> object:
    options = {option.lower() for option in args[2:]}
    if {b"gt", b"lt"} <= options and b"nx" not in options:
        return SimpleError("ERR GT and LT options at the same time are not compatible")
    return run(args)


@corrects("incrbyfloat", "hincrbyfloat")
def _add_as_long_double(session: Session, args: list[bytes], run: Run) -> object:
    key, *field, amount = args
    value = entry.value if (entry := session.entry(key)) else None
    old = value.get(field[0]) if field and isinstance(value, Hash) else value
    terms = [old, amount] if isinstance(old, bytes) else [amount]
    if any(b"_" in term for term in terms):  # Python allows that between digits
        return SimpleError("ERR value is not a valid float")
    if isinstance(result := run(args), SimpleError) or not (entry := session.entry(key)):
        return result
    total = float_sum(*terms)
    if isinstance(entry.value, Hash):
        entry.value[field[0]] = total
    else:
        entry.value = total
    return total


@corrects("hincrby")
def _check_amount_before_type(session: Session, args: list[bytes], run: Run) -> object:
    Int.decode(args[2])
    return run(args)


@corrects("zadd")
def _check_options_before_type(session: Session, args: list[bytes], run: Run) -> object:
    options = set(takewhile(bytes.isalpha, map(bytes.lower, args[1:-2])))
    if len(options & {b"gt", b"lt", b"nx"}) > 1 and not options & {b"xx", b"inf"}:
        return SimpleError("ERR GT, LT, and/or NX options at the same time are not compatible")
    return run(args)


@corrects("zpopmax", "zpopmin")
def _check_count_before_type(session: Session, args: list[bytes], run: Run) -> object:
    is_negative = len(args) == 2 and args[1].startswith(b"-")
    return SimpleError(INDEX_NEGATIVE_ERROR_MSG) if is_negative else run(args)


# Streams


@corrects("xread")
def _read_streams(session: Session, args: list[bytes], run: Run) -> object:
    for key in command_kind("xread").keys(args):
        _stream(session, key)
    return run(args) or None


@corrects("xreadgroup")
def _read_as_group(session: Session, args: list[bytes], run: Run) -> object:
    for key in command_kind("xreadgroup").keys(args):
        if _stream(session, key) is None:
            missing = f"No such key '{text_of(key)}' or consumer group '{text_of(args[1])}'"
            return SimpleError(f"NOGROUP {missing} in XREADGROUP with GROUP option")
    return run(args) or None


def _stream(session: Session, key: bytes) -> XStream | None:
    if (entry := session.entry(key)) is None:
        return None
    if not isinstance(entry.value, XStream):
        raise SimpleError(WRONGTYPE_MSG)
    return entry.value


@corrects("xdel", "xtrim")
def _save_shortened_stream(session: Session, args: list[bytes], run: Run) -> object:
    if isinstance(removed := run(args), int) and removed:
        session.keyspace.save(session.name_of(args[0]), session.entry(args[0]))
    return removed


@corrects("xgroup create")
def _ignore_new_group(session: Session, args: list[bytes], run: Run) -> object:
    has_existed = session.entry(args[0]) is not None
    return _unnoticed(session, args, run, lambda result: has_existed)


@corrects("xpending")
def _summarize_pending(session: Session, args: list[bytes], run: Run) -> object:
    if not isinstance(result := run(args), list) or len(args) > 2:
        return result
    return [*result[:3], [[consumer, b"%d" % count] for consumer, count in sorted(result[3])] or None]


@corrects("xinfo groups", "xinfo consumers")
def _sort_by_name(session: Session, args: list[bytes], run: Run) -> object:
    if not isinstance(records := run(args), list):
        return records
    return sorted(records, key=lambda record: next(iter(_fields(record).values())))


@corrects("xinfo stream")
def _omit_newer_fields(session: Session, args: list[bytes], run: Run) -> object:
    if not isinstance(record := run(args), list | dict):
        return record
    fields = {name: one for name, one in _fields(record).items() if not name.startswith((b"idmp-", b"iids-", b"pids-"))}
    return fields if session.protocol == 3 else [word for pair in fields.items() for word in pair]


def _fields(record: list[Any] | dict[bytes, Any]) -> dict[bytes, Any]:
    return record if isinstance(record, dict) else dict(zip(record[::2], record[1::2], strict=True))


# Connections and scripts


@corrects("auth")
def _accept_any_password(session: Session, args: list[bytes], run: Run) -> object:
    """A scenario declares no users, and a program may have credentials in its settings."""
    return OK


@corrects("hello")
def _greet(session: Session, args: list[bytes], run: Run) -> object:
    if args[:1] not in ([], [b"2"], [b"3"]):
        return SimpleError("NOPROTO unsupported protocol version")
    has_credentials = len(args) > 3 and args[1].lower() == b"auth"
    greeting = run([args[0], *args[4:]] if has_credentials else args or [b"%d" % session.protocol])
    version = ".".join(map(str, (*session.version, 0)))
    return greeting | {"server": "redis", "version": version} if isinstance(greeting, dict) else greeting


@corrects("client maint_notifications")
def _refuse_notifications(session: Session, args: list[bytes], run: Run) -> object:
    """redis-py asks for them on each new connection."""
    return SimpleError("ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.")


@corrects("eval", "eval_ro", "script load")
def _compile_script(session: Session, args: list[bytes], run: Run) -> object:
    if error := session.interpreter().syntax_error(args[0]):
        return SimpleError(f"ERR Error compiling script (new function): {error}")
    return run(args)
