"""Random commands get the same replies and errors from dsim's etcd and from a real one, through its JSON gateway.

DSIM_SEQUENCES sets the number of sequences.
"""

import asyncio
import json
import os
from base64 import b64decode, b64encode
from collections import Counter
from contextlib import closing
from http.client import HTTPConnection
from random import Random
from types import SimpleNamespace

import pytest

from sim.data import EtcdError
from tests.systems.data.programs import simulated
from tests.validation.real.servers import etcd_server

pytestmark = pytest.mark.slow

SEQUENCES, LENGTH = int(os.environ.get("DSIM_SEQUENCES", "60")), 20
TARGETS = {"value": "VALUE", "version": "VERSION", "create_revision": "CREATE", "mod_revision": "MOD"}
RELATIONS = {"==": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}
KINDS = {"get": "range", "put": "put", "del": "delete_range"}


def encoded(value):
    return b64encode(value.encode()).decode() if isinstance(value, str) else value


def request(name, key, value="", lease=None, revision=None):
    fields = {"key": key, "value": value, "range_end": "prefix" in name and key + "~", "revision": revision}
    return {field: encoded(one) for field, one in fields.items() if one} | ({"lease": lease.id} if lease else {})


def result(name, reply):
    if name[:3] != "get":
        return int(reply["header"]["revision"] if name == "put" else reply.get("deleted", 0))
    entries = [
        (
            *(b64decode(one[field]).decode() for field in ("key", "value")),
            *(int(one[field]) for field in ("create_revision", "mod_revision", "version")),
            one.get("lease"),
        )
        for one in reply.get("kvs", ())
    ]
    return entries if "prefix" in name else next(iter(entries), None)


class Real:
    def __init__(self, connection):
        self.connection = connection

    async def post(self, path, body):
        self.connection.request("POST", f"/v3/{path}", json.dumps(body))
        if "error" in (reply := json.load(self.connection.getresponse())):
            raise EtcdError(reply["error"].removeprefix("etcdserver: "))
        return reply

    def __getattr__(self, name):
        async def send(*args, **kwargs):
            return result(
                name, await self.post(f"kv/{KINDS[name[:3]].replace('_', '')}", request(name, *args, **kwargs))
            )

        return send

    async def transaction(self, compare=(), success=(), failure=()):
        body = {
            branch: [{f"request_{KINDS[step[0][:3]]}": request(*step)} for step in steps]
            for branch, steps in (("success", success), ("failure", failure))
        }
        body["compare"] = [
            {"key": encoded(key), "target": TARGETS[field], "result": RELATIONS[relation], field: encoded(value)}
            for key, field, relation, value in compare
        ]
        reply = await self.post("kv/txn", body)
        pairs = zip(success if reply.get("succeeded") else failure, reply.get("responses", ()), strict=True)
        return (
            "succeeded" in reply,
            [result(step[0], *one.values()) for step, one in pairs],
            int(reply["header"]["revision"]),
        )

    async def compact(self, revision):
        await self.post("kv/compaction", {"revision": revision})

    async def lease(self, ttl):
        async def revoke():
            await self.post("lease/revoke", {"ID": number})

        number = (await self.post("lease/grant", {"TTL": ttl}))["ID"]
        return SimpleNamespace(id=number, revoke=revoke)


def plain(value, lease):
    return (
        [plain(one, lease) for one in value]
        if isinstance(value, list | tuple)
        else "lease"
        if value == lease.id
        else value
    )


async def play_sequence(client, seed):
    random, replies, lease = Random(seed), [], await client.lease(10**6)
    first, keys = (await client.transaction())[2], [f"{seed}/{name}" for name in ("a", "ab", "b")]

    def step():
        name = random.choice(["put", "put", "put", "get", "get_prefix", "delete", "delete_prefix"])
        return (
            name,
            random.choice(keys),
            *((random.choice("xyé"), random.choice([None, None, lease])) * (name == "put")),
        )

    def comparison():
        field = random.choice(list(TARGETS))
        values = {"value": "xy", "version": range(3)}.get(field, [0, *range(first, first + 6)])
        return random.choice(keys), field, random.choice(list(RELATIONS)), random.choice(values)

    for _ in range(LENGTH):
        (name, *args), draw, revision = step(), random.random(), first + random.randrange(8)
        if draw < 0.3:
            name, args = (
                "transaction",
                [[make() for _ in range(random.randrange(3))] for make in (comparison, step, step)],
            )
        elif draw < 0.4:
            name, args = ("compact", [revision]) if draw < 0.35 else ("revoke", [])
        options = {"revision": revision} if name[:3] == "get" and draw < 0.7 else {}
        try:
            replies.append(
                (name, plain(await getattr(lease if name == "revoke" else client, name)(*args, **options), lease))
            )
        except EtcdError as error:
            replies.append((name, error.detail))
    return replies


def test_random_sequences():
    async def play_all(client):
        return [reply for seed in range(SEQUENCES) for reply in await play_sequence(client, seed)]

    with etcd_server() as port, closing(HTTPConnection("127.0.0.1", port)) as connection:
        real = asyncio.run(play_all(Real(connection)))
    assert simulated(lambda process: play_all(process.etcd()), {"etcd": "etcd"}, SEQUENCES)[0] == real
    assert len(Counter(reply for _, reply in real if isinstance(reply, str))) == 4
