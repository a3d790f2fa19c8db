"""The same code gets the same replies and errors from dsim's client and from `redis.asyncio` with a real server.

DSIM_SEQUENCES sets the number of random sequences.
"""

from __future__ import annotations

import asyncio
import os
from inspect import signature

import numpy as np
import pytest

from sim.systems.stores.redis._data.commands import Commands
from sim.systems.stores.redis._data.strings import ACCESS
from tests.systems.data.programs import simulated
from tests.validation.real.servers import redis_server

SEQUENCES, LENGTH = int(os.environ.get("DSIM_SEQUENCES", "100")), 40
VALUES = "a", "b", "", "é", 1, -3, "07", 2.5, 2**63 - 1
SET_COMMANDS = "sadd", "srem", "smembers", "sismember", "scard", "sinter", "sunion", "sdiff"
FAMILY = {
    name: "s" if name in SET_COMMANDS else {"r": "l"}.get(name[0], name[0]) * (name[0] in "hlrz") for name in ACCESS
}
CREATES = {"": "set", "h": "hset", "l": "rpush", "s": "sadd", "z": "zadd"}


def random_command(rng, prefix, family, step):
    """Draw a command, mostly of one type's family, with arguments that follow from its signature."""

    def pick(*choices):
        return choices[rng.integers(len(choices))]

    def key():
        return f"{prefix}:{pick(0, 0, 0, 1, 2)}"

    name = pick(CREATES[family], pick(*ACCESS), *2 * [pick(*(one for one in ACCESS if FAMILY[one] == family))])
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
    for parameter in list(signature(getattr(Commands, name)).parameters.values())[1:]:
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
    from redis import ResponseError, WatchError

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


def on_both(function):
    import redis.asyncio

    async def real(port):
        async with redis.asyncio.Redis(host="127.0.0.1", port=port, decode_responses=True, protocol=2) as client:
            return await function(client)

    with redis_server() as port:
        expected = asyncio.run(real(port))
    return simulated(lambda process: function(process.redis("cache")), {"cache": "redis"})[0], expected


def test_random_sequences():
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
    assert {step[0] for steps in real for step in steps if not isinstance(step[-1], tuple)} == set(ACCESS)


def test_an_application_runs_unchanged():
    from redis.exceptions import LockNotOwnedError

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
