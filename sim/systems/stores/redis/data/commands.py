"""The Redis commands that dsim supports, and the operations of which a request consists.

`tests/validation/real/test_redis_commands.py` compares each of these commands with a real server.
"""

import re
from binascii import crc_hqx
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from typing import NamedTuple, NoReturn, Protocol

from sim.core.errors import DsimError
from sim.engine.processes.unsupported import end_run
from sim.model.balancing.hash_slots import SLOTS
from sim.systems.stores.redis.data.adapter.names import COMMANDS_WITH_SUB, Signature
from sim.systems.stores.redis.data.adapter.signatures import (
    arity_and_flags,
    keys_among,
    signature_of,
    starts_with_only_key,
    takes_integer,
)
from sim.systems.stores.redis.data.replies import Reply, text_of
from sim.systems.stores.redis.data.values import Entry

_GROUPS = {
    "keys": """copy del exists expire expireat expiretime keys persist pexpire pexpireat pexpiretime pttl randomkey
        rename renamenx scan touch ttl type unlink""",
    "strings": """append bitcount decr decrby get getbit getdel getex getrange getset incr incrby incrbyfloat mget mset
        msetnx psetex set setbit setex setnx setrange strlen""",
    "hashes": """hdel hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset hsetnx
        hstrlen hvals""",
    "lists": """blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx lrange lrem
        lset ltrim rpop rpoplpush rpush rpushx""",
    "sets": """sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember smove spop
        srandmember srem sscan sunion sunionstore""",
    "sorted sets": """bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zincrby zinter zinterstore zlexcount zmpop
        zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore zrank zrem zremrangebylex zremrangebyrank
        zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore""",
    "streams": """xack xadd xautoclaim xclaim xdel xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy
        xgroup|setid xinfo|consumers xinfo|groups xinfo|stream xlen xpending xrange xread xreadgroup xrevrange xtrim""",
    "publish and subscribe": """psubscribe publish pubsub|channels pubsub|numpat pubsub|numsub punsubscribe subscribe
        unsubscribe""",
    "transactions": "discard exec multi unwatch watch",
    "Lua": "eval eval_ro evalsha evalsha_ro script|exists script|flush script|load",
    "connections": """auth client|getname client|id client|maint_notifications client|setinfo client|setname echo hello
        ping select""",
    "server": "dbsize flushall flushdb info time wait",
}
GROUPS = {group: [name.replace("|", " ") for name in names.split()] for group, names in _GROUPS.items()}
SUPPORTED = frozenset(name for names in GROUPS.values() for name in names)
ON_ALL_KEYS = frozenset({"dbsize", "flushall", "flushdb", "keys", "randomkey", "scan"})
SELF_CONTAINED = frozenset({*GROUPS["strings"], *GROUPS["hashes"], *GROUPS["lists"], *GROUPS["keys"]} - {"hrandfield"})
_INTEGER = re.compile(rb"0|-?[1-9]\d{0,18}")
_ADVICE = {
    "cluster": "use redis.asyncio.Redis, which reaches all shards of the store",
    "sentinel": "use redis.asyncio.Redis with the store's name, which follows the primary",
    "config": "the server's settings are those of the store in the scenario",
}


class CommandKind(NamedTuple):
    """What is known about a command before it runs."""

    name: str
    signature: Signature
    arity: int
    """The number of its arguments; with `is_variadic`, the least number."""
    is_variadic: bool
    is_write: bool
    needs_memory: bool
    """Whether a server that is out of memory refuses it."""
    may_block: bool
    is_script: bool
    is_allowed_in_script: bool
    is_self_contained: bool
    """Whether fakeredis runs it without the modules `time` and `random`."""
    is_stateful: bool
    """Whether it changes the state of its connection."""
    has_one_key: bool
    """Whether its first argument is its only key."""

    def keys(self, args: list[bytes]) -> list[bytes]:
        if self.has_one_key:
            return args[:1]
        if self.name in ("zinterstore", "zunionstore") and len(args) > 1 and args[1].isdigit():
            return [args[0], *args[2 : 2 + int(args[1])]]
        return keys_among(self.signature, args)

    def arity_error(self, args: Sequence[bytes]) -> str | None:
        if len(args) == self.arity or (self.is_variadic and len(args) > self.arity):
            return None
        return f"ERR wrong number of arguments for '{self.name.replace(' ', '|')}' command"


@cache
def command_kind(name: str) -> CommandKind:
    """Look up a command by its name in lower case. An unsupported one ends the run."""
    if name not in SUPPORTED:
        refuse(name, _ADVICE.get(name.partition(" ")[0], "docs/guide/data.md lists the supported commands"))
    if name in GROUPS["Lua"] and not find_spec("lupa"):
        advice = "install dsim with the extra `lua`, which a browser cannot run, or register a Python function"
        end_run(DsimError(f"the Redis command {name} needs Lua; {advice}"))
    arity, flags = arity_and_flags(name)
    signature = signature_of(name)
    return CommandKind(
        name,
        signature,
        arity=abs(arity) - len(name.split()),
        is_variadic=arity < 0,
        is_write=b"write" in flags,
        needs_memory=b"denyoom" in flags,
        may_block=b"blocking" in flags or name == "wait",
        is_script=name.startswith("eval"),
        is_allowed_in_script=b"noscript" not in flags,
        is_self_contained=name in SELF_CONTAINED,
        is_stateful=name in ("hello", "select", *GROUPS["transactions"]) or name.endswith("subscribe"),
        has_one_key=starts_with_only_key(signature) and b"movablekeys" not in flags,
    )


def refuse(name: str, advice: str) -> NoReturn:
    end_run(DsimError(f"the Redis command {name:.40} is not supported; {advice}"))


class ServerSide(Protocol):
    """What a Python script can use at the server."""

    def call(self, operation: Operation) -> Reply: ...

    def entry(self, key: bytes) -> Entry | None: ...


@dataclass(slots=True)
class Operation:
    """A command with its arguments, or a Python `function` that runs atomically in its place."""

    name: str
    """Its name in the event log and for the fault `intercept`."""
    kind: CommandKind
    args: list[bytes]
    keys: Sequence[bytes]
    function: Callable[[ServerSide], Reply] | None = None

    @property
    def may_write(self) -> bool:
        return self.kind.is_write or self.kind.is_script

    @property
    def is_frame(self) -> bool:
        """Whether it only opens or ends a transaction."""
        return self.kind.name in ("multi", "exec")

    @property
    def shown(self) -> tuple[str | int, ...]:
        """Its arguments in the event log. A script's text or hash would hide the keys, and passwords are secret."""
        if self.kind.name.startswith(("script ", "auth", "hello")):
            return ()
        if self.kind.is_script:
            return tuple(map(text_of, self.args if self.function else self.args[2:]))
        return tuple(
            int(word) if takes_integer(self.kind.signature, position) and _INTEGER.fullmatch(word) else text_of(word)
            for position, word in enumerate(self.args)
        )


PYTHON_SCRIPT = command_kind("ping")._replace(name="script", is_script=True)


def parse_operation(words: list[bytes]) -> Operation:
    """Return the operation for the words of a command, as a client sends them."""
    name, args = text_of(words[0]).lower(), words[1:]
    if name in COMMANDS_WITH_SUB and args:
        name = f"{name} {text_of(args.pop(0)).lower()}"
    kind = command_kind(name)
    return Operation("delete" if name == "del" else name, kind, args, kind.keys(args))


def hash_slot(key: bytes) -> int:
    """Return a key's slot in Redis Cluster. If the key has a `{tag}`, only that is hashed."""
    tag, brace, _ = key.partition(b"{")[2].partition(b"}")
    return crc_hqx(tag if tag and brace else key, 0) % SLOTS
