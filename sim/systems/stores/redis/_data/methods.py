"""The commands of Redis as coroutines of its client, declared so that editors and type checkers know them."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Mapping, Sequence
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, overload

from sim.systems.stores.redis._data.commands import Commands

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")


class _Command(Generic[Arguments, Result]):
    """A coroutine of the client with the arguments and the result of the server's command."""

    def __init__(self, at_server: Callable[Concatenate[Commands, Arguments], Result]) -> None:
        self.__wrapped__ = at_server
        """It only gives the signature. The command is sent by the name of its attribute."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    @overload
    def __get__(self, client: None, owner: type) -> Self: ...

    @overload
    def __get__(self, client: CommandMethods, owner: type) -> Callable[Arguments, Coroutine[Any, Any, Result]]: ...

    def __get__(self, client: CommandMethods | None, owner: type) -> object:
        if client is None:
            return self

        async def send(*args: object, **kwargs: object) -> object:
            return await client._execute(self._name, args, kwargs)

        vars(client)[self._name] = send  # later uses find it without this descriptor
        return send


class CommandMethods(ABC):
    """Has one attribute for each command that a server supports."""

    @abstractmethod
    async def _execute(self, command: str, args: Sequence[object], kwargs: Mapping[str, object]) -> Any:
        """Send a command, and return its result."""

    append = _Command(Commands.append)
    decr = _Command(Commands.decr)
    decrby = _Command(Commands.decrby)
    delete = _Command(Commands.delete)
    exists = _Command(Commands.exists)
    expire = _Command(Commands.expire)
    get = _Command(Commands.get)
    getdel = _Command(Commands.getdel)
    getset = _Command(Commands.getset)
    hdel = _Command(Commands.hdel)
    hexists = _Command(Commands.hexists)
    hget = _Command(Commands.hget)
    hgetall = _Command(Commands.hgetall)
    hincrby = _Command(Commands.hincrby)
    hkeys = _Command(Commands.hkeys)
    hlen = _Command(Commands.hlen)
    hmget = _Command(Commands.hmget)
    hset = _Command(Commands.hset)
    hsetnx = _Command(Commands.hsetnx)
    hvals = _Command(Commands.hvals)
    incr = _Command(Commands.incr)
    incrby = _Command(Commands.incrby)
    keys = _Command(Commands.keys)
    lindex = _Command(Commands.lindex)
    llen = _Command(Commands.llen)
    lmove = _Command(Commands.lmove)
    lpop = _Command(Commands.lpop)
    lpush = _Command(Commands.lpush)
    lrange = _Command(Commands.lrange)
    lrem = _Command(Commands.lrem)
    ltrim = _Command(Commands.ltrim)
    mget = _Command(Commands.mget)
    mset = _Command(Commands.mset)
    persist = _Command(Commands.persist)
    pexpire = _Command(Commands.pexpire)
    ping = _Command(Commands.ping)
    pttl = _Command(Commands.pttl)
    rpop = _Command(Commands.rpop)
    rpush = _Command(Commands.rpush)
    sadd = _Command(Commands.sadd)
    scard = _Command(Commands.scard)
    sdiff = _Command(Commands.sdiff)
    set = _Command(Commands.set)
    setex = _Command(Commands.setex)
    setnx = _Command(Commands.setnx)
    sinter = _Command(Commands.sinter)
    sismember = _Command(Commands.sismember)
    smembers = _Command(Commands.smembers)
    srem = _Command(Commands.srem)
    strlen = _Command(Commands.strlen)
    sunion = _Command(Commands.sunion)
    ttl = _Command(Commands.ttl)
    type = _Command(Commands.type)
    unlink = _Command(Commands.unlink)
    zadd = _Command(Commands.zadd)
    zcard = _Command(Commands.zcard)
    zcount = _Command(Commands.zcount)
    zincrby = _Command(Commands.zincrby)
    zpopmax = _Command(Commands.zpopmax)
    zpopmin = _Command(Commands.zpopmin)
    zrange = _Command(Commands.zrange)
    zrangebyscore = _Command(Commands.zrangebyscore)
    zrank = _Command(Commands.zrank)
    zrem = _Command(Commands.zrem)
    zremrangebyrank = _Command(Commands.zremrangebyrank)
    zremrangebyscore = _Command(Commands.zremrangebyscore)
    zrevrange = _Command(Commands.zrevrange)
    zrevrank = _Command(Commands.zrevrank)
    zscore = _Command(Commands.zscore)
