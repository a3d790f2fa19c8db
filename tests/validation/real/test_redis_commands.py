"""The same code gets the same replies and errors from dsim's client and from `redis.asyncio` with a real server.

DSIM_SEQUENCES sets the number of random sequences.
"""

import asyncio
import os
from contextlib import contextmanager, suppress
from inspect import signature

import numpy as np
import pytest
import redis.asyncio
from redis import ResponseError, WatchError
from redis.exceptions import LockNotOwnedError

from sim.systems.stores.redis.data.commands import SUPPORTED, parse_operation
from tests.systems.data import redis_sequences
from tests.systems.data.programs import simulated
from tests.validation.real.servers import redis_server

SEQUENCES, LENGTH = int(os.environ.get("DSIM_SEQUENCES", "100")), 40
VALUES = "a", "b", "", "é", 1, -3, "07", 2.5, 2**63 - 1
METHODS = """append decr decrby delete exists expire get getdel getset hdel hexists hget hgetall hincrby hkeys
    hset hsetnx hvals incr incrby keys lindex llen lmove lpop lpush lrange lrem ltrim mget mset persist pexpire
    rpop rpush sadd scard sdiff set setex setnx sinter sismember smembers srem strlen sunion ttl type unlink zadd zcard
    zcount zincrby zpopmax zpopmin zrange zrangebyscore zrank zrem zremrangebyrank zremrangebyscore zrevrange zrevrank
    zscore hlen hmget ping pttl""".split()  # noqa: SIM905
SET_COMMANDS = "sadd", "srem", "smembers", "sismember", "scard", "sinter", "sunion", "sdiff"
FAMILY = {
    name: "s" if name in SET_COMMANDS else {"r": "l"}.get(name[0], name[0]) * (name[0] in "hlrz") for name in METHODS
}
CREATES = {"": "set", "h": "hset", "l": "rpush", "s": "sadd", "z": "zadd"}


def random_command(rng, prefix, family, step):
    """Draw a command, mostly of one type's family, with arguments that follow from its signature."""

    def pick(*choices):
        return choices[rng.integers(len(choices))]

    def key():
        return f"{prefix}:{pick(0, 0, 0, 1, 2)}"

    name = pick(CREATES[family], pick(*METHODS), *2 * [pick(*(one for one in METHODS if FAMILY[one] == family))])
    ttl_s, is_field = pick(0, -1, *4 * [1000 * (1 + 17 * step % 101)]), FAMILY[name] == "h"
    draws = {
        "name names first_list second_list": key,
        "key keys args": (lambda: pick("f", "g", "h")) if is_field else key,
        "value values": lambda: pick(*VALUES),
        "amount": lambda: pick(1, -2, 5, "x"),
        "time ex": lambda: ttl_s * (1000 if name == "pexpire" else 1),
        "px": lambda: 1000 * ttl_s,
        "start end index count num": lambda: pick(0, 1, 2, -1, -2, 9, -9),
        "min max": lambda: pick(0, 1, -1) if "rank" in name else pick("-inf", "+inf", 1, "(1", 2.5, "x"),
        "src dest": lambda: pick("LEFT", "RIGHT"),
        "pattern": lambda: f"{prefix}:{pick('*', '?', '[^0]')}",
        "mapping": lambda: {key() if name == "mset" else pick(*VALUES[:4]): pick(1, 2, 2.5) for _ in range(2)},
        "nx xx gt lt ch get keepttl desc withscores": lambda: True,
    }
    draws = {parameter: draw for names, draw in draws.items() for parameter in names.split()}
    args, kwargs = [], {}
    for parameter in list(signature(getattr(redis.asyncio.Redis, name)).parameters.values())[1:]:
        if parameter.name not in draws or (name, parameter.name) == ("zrange", "num"):
            continue
        if parameter.kind is parameter.VAR_POSITIONAL:
            args += [draws[parameter.name]() for _ in range(pick(1, 2))]
        elif parameter.default is parameter.empty or name in ("hset", "keys"):
            args.append(draws[parameter.name]())
        elif rng.random() < 0.25:
            kwargs[parameter.name] = draws[parameter.name]()
    for exclusive in ("nx xx", "ex px keepttl", "nx gt lt") if name in ("set", "zadd") else ():
        for extra in [one for one in exclusive.split() if one in kwargs][1:]:  # redis-py refuses these itself
            del kwargs[extra]
    if name == "zrangebyscore" and ("start" in kwargs or "num" in kwargs):
        kwargs = {"start": 0, "num": 1} | kwargs
    return name, args, kwargs


def comparable(name, reply):
    if isinstance(reply, Exception):
        return type(reply).__name__, str(reply)
    if name in ("ttl", "pttl") and reply > 0:  # real time passes
        return round(reply, -3 if name == "ttl" else -6)
    return sorted(reply) if name == "keys" or isinstance(reply, set) else repr(reply)


async def play_sequence(client, seed):
    rng, replies = np.random.default_rng(seed), []
    commands = [random_command(rng, seed, list(CREATES)[seed % 5], step) for step in range(LENGTH)]
    async with client.pipeline() as pipeline:
        for step, (name, args, kwargs) in enumerate(commands[:-3]):
            if step == LENGTH - 5:
                await pipeline.watch(f"{seed}:0")
            try:
                replies.append(await getattr(client, name)(*args, **kwargs))
            except ResponseError as error:
                replies.append(error)
        pipeline.multi()
        for name, args, kwargs in commands[-3:]:
            getattr(pipeline, name)(*args, **kwargs)
        try:
            replies += await pipeline.execute(raise_on_error=False)
        except WatchError as error:
            replies += 3 * [error]
    return [(*command, comparable(command[0], reply)) for command, reply in zip(commands, replies, strict=True)]


@contextmanager
def modelled_redis():
    """Yield the port of a server of the version that dsim models by default. Others differ in some replies."""
    short_timeouts = "--hz", "500"  # by default, a blocked command ends only at the next tenth of a second
    with redis_server(*short_timeouts) as port, redis.Redis(host="127.0.0.1", port=port) as client:
        if not client.info()["redis_version"].startswith("7.4."):
            (pytest.fail if os.environ.get("DSIM_NEEDS_SERVERS") else pytest.skip)("needs Redis 7.4")
        yield port


def on_both(function):
    async def real(port):
        async with redis.asyncio.Redis(host="127.0.0.1", port=port, decode_responses=True, protocol=2) as client:
            return await function(client)

    with redis_server() as port:
        expected = asyncio.run(real(port))
    return simulated(lambda process: function(process.redis("cache")), {"cache": "redis"})[0], expected


@pytest.mark.parametrize("protocol", [2, 3])
def test_random_sequences_of_all_commands_through_redis_py(protocol):
    with modelled_redis() as port:
        real = asyncio.run(redis_sequences.play_all(SEQUENCES, host="127.0.0.1", port=port, protocol=protocol))
    own, _ = simulated(
        lambda process: redis_sequences.play_all(SEQUENCES, host="cache", protocol=protocol), {"cache": "redis"}, 1000
    )
    real, own = ([[step.comparable() for step in steps] for steps in side] for side in (real, own))
    differences = [
        next((*a, b[-1]) for a, b in zip(*pair, strict=True) if a != b)
        for pair in zip(own, real, strict=True)
        if pair[0] != pair[1]
    ]
    examples = "\n".join({one[0]: f"{one[1:]!r:.500}" for one in differences}.values())
    assert not differences, f"{len(differences)} of {SEQUENCES} differ (command, dsim, Redis):\n{examples}"
    assert {step[0] for steps in real for step in steps} == SUPPORTED - {"auth"}  # dsim accepts any password


def test_each_command_is_routed_by_the_keys_that_redis_finds():
    rng, compared = np.random.default_rng(1), set()
    with redis_server() as port, redis.Redis(host="127.0.0.1", port=port) as client:
        client.response_callbacks.clear()
        for step in range(5000):
            words = redis_sequences.random_words(rng, step % len(redis_sequences.TEMPLATES), step)
            operation = parse_operation([str(word).encode() for word in words])
            with suppress(ResponseError):  # it has no keys
                assert {*operation.keys} == {*client.execute_command("command", "getkeys", *words)}, words
                compared.add(operation.name)
    assert len(compared) > 140


def test_random_sequences_of_methods_of_the_built_in_client():
    async def play_all(client):
        return [await play_sequence(client, seed) for seed in range(SEQUENCES)]

    own, real = on_both(play_all)
    differences = [
        next((a, b[-1]) for a, b in zip(*pair, strict=True) if a != b)
        for pair in zip(own, real, strict=True)
        if pair[0] != pair[1]
    ]
    assert not differences, (
        f"{len(differences)} of {SEQUENCES} differ: {list({one[0][0]: one for one in differences}.values())}"
    )
    assert {step[0] for steps in real for step in steps if not isinstance(step[-1], tuple)} == set(METHODS)


def test_an_application_runs_unchanged():
    async def shop(client):
        async def buy(pipeline):
            if is_available := int(await pipeline.get("left")) > 0:
                pipeline.multi()
                pipeline.decr("left")
            return is_available

        async def visit():
            async with client.lock("visits:lock", timeout=60, sleep=0.001) as lock:
                await client.set("visits", int(await client.get("visits") or 0) + 1)
                return await lock.extend(5) and await lock.owned()

        await client.set("left", 5)
        sold = await asyncio.gather(*(client.transaction(buy, "left", value_from_callable=True) for _ in range(12)))
        owned = await asyncio.gather(*(visit() for _ in range(8)))
        with pytest.raises(LockNotOwnedError):
            async with client.lock("short", timeout=0.01):
                await asyncio.sleep(0.05)
        return sum(sold), all(owned), await client.mget("left", "visits")

    assert on_both(shop) == 2 * ((5, True, ["0", "8"]),)
