"""Random sequences of all supported Redis commands, on two connections and with a subscriber and a watcher."""

import re
from typing import NamedTuple

import numpy as np
import redis.asyncio

from sim.systems.stores.redis.data.commands import parse_operation

LENGTH = 60
YEAR_2100_S = 4_102_444_800
SCRIPTS = (
    "return redis.call('incrby', KEYS[1], ARGV[1])",
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end",
    "return {redis.call('type', KEYS[1]), redis.call('exists', KEYS[1]), 2.7, true, false, 'x', nil, 1}",
    "local reply = redis.pcall('lpush', KEYS[1], ARGV[1]); return type(reply) == 'table' and reply.err:sub(1, 3)",
    "redis.replicate_commands(); return redis.call('set', KEYS[1], cjson.encode({1, cjson.decode('[2]')}))",
    "redis.call('zadd', KEYS[1], 1.5, ARGV[1]); return redis.call('zrange', KEYS[1], 0, -1, 'withscores')",
    "redis.call('hset', KEYS[1], 'f', 7 / 2); return redis.call('hgetall', KEYS[1])",
    "return redis.error_reply('MINE is ' .. bit.band(6, 3))",
    "return math.random(3) < 4 and redis.status_reply('FINE')",
    "return cjson.encode({1234567890123456, 0.1, 'a/é\\n', {}, {k = true}, cjson.null})",
    "return {cjson.decode('[null]'), (pcall(cjson.decode, '{')), type(select(2, pcall(redis.call, 'get')))}",
    "return cjson.decode('{')",
    "return redis.call('blpop', KEYS[1], 0)",
    "return undefined",
    "leaked = 1",
    "return (",
)
CHOICES = {
    "key": ("a", "a", "a", "a", "b", "b", "c"),
    "value": ("a", "b", "", "é", b"\xff\x00\r\n", 1, -3, "07", 2.5, 2**63 - 1),
    "member": ("f", "g", "h", "", b"\xff"),
    "amount": (1, -2, 5, "x", 2**63 - 1),
    "score": (1, 2, 2.5, -0.1, 1700000000.123, "inf", 1e20),
    "fraction": (1, 0.1, 0.2, -0.25, 1234.56, "1_0"),
    "index": (0, 0, 1, 2, -1, -1, -2, 9, -9),
    "count": (1, 1, 2, 9, 0, -1),
    "bound": ("-inf", "-inf", "+inf", "+inf", 1, "(1", 2.5),
    "lex": ("-", "+", "[f", "(g"),
    "side": ("LEFT", "RIGHT"),
    "pattern": ("*", "?", "[^a]", "[a-f]*"),
    "timeout": (0.001,),
    "id": ("1-1", "2-0", "3-1", "5-0", "0-0", "4"),
    "group": ("g", "g", "g", "h"),
    "consumer": ("c", "d"),
    "channel": ("news", "next"),
    "script": SCRIPTS,
    "sha": tuple(redis.asyncio.Redis().register_script(script).sha for script in SCRIPTS),
}
# `$x` is one of CHOICES, `A|B` is one of the words, and `[…]` is optional. A group's first command creates its type.
GRAMMAR = {
    "strings": """set $key $value [NX|XX] [GET]; set $key $value EX $seconds; set $key $value PXAT $at_ms;
        set $key $value KEEPTTL; append $key $value; bitcount $key [$index $index]; decr $key; decrby $key $amount;
        get $key; getbit $key $index; getdel $key; getex $key [EX $seconds]; getex $key PERSIST;
        getrange $key $index $index; getset $key $value; incr $key; incrby $key $amount; incrbyfloat n $fraction;
        mget $key $key; mset $key $value [$key $value]; msetnx $key $value [$key $value]; psetex $key $ms $value;
        setbit $key $index 0|1; setex $key $seconds $value; setnx $key $value; setrange $key $index $value;
        strlen $key; get; set $key""",
    "hashes": """hset $key $member $value [$member $value]; hdel $key $member [$member]; hexists $key $member;
        hget $key $member; hgetall $key; hincrby $key $member $amount; hincrbyfloat $key n $fraction; hkeys $key;
        hlen $key; hmget $key $member $member; hmset $key $member $value; hrandfield $key [$count];
        hscan $key 0 [MATCH $pattern]; hsetnx $key $member $value; hstrlen $key $member; hvals $key""",
    "lists": """rpush $key $member [$member]; blmove $key $key $side $side $timeout;
        blmpop $timeout 2 $key $key $side [COUNT $count]; blpop $key [$key] $timeout; brpop $key [$key] $timeout;
        brpoplpush $key $key $timeout; lindex $key $index; linsert $key BEFORE|AFTER $member $value; llen $key;
        lmove $key $key $side $side; lmpop 2 $key $key $side [COUNT $count]; lpop $key [$count];
        lpos $key $member [RANK 1|2|-1] [COUNT 0|2]; lpush $key $value; lpushx $key $value; lrange $key $index $index;
        lrem $key $index $member; lset $key $index $value; ltrim $key $index $index; rpop $key [$count];
        rpoplpush $key $key; rpushx $key $value""",
    "sets": """sadd $key $member [$member]; scard $key; sdiff $key [$key]; sdiffstore $key $key $key; sinter $key $key;
        sintercard 2 $key $key [LIMIT 1]; sinterstore $key $key $key; sismember $key $member; smembers $key;
        smismember $key $member $member; smove $key $key $member; spop $key 0|9; srandmember $key [$count];
        srem $key $member; sscan $key 0 [MATCH $pattern]; sunion $key $key; sunionstore $key $key $key""",
    "sorted sets": """zadd $key $score $member [$score $member]; zadd $key [NX|XX] [GT|LT] [CH] [INCR] $score $member;
        bzmpop $timeout 1 $key MIN|MAX [COUNT 2]; bzpopmax $key $timeout; bzpopmin $key [$key] $timeout; zcard $key;
        zcount $key $bound $bound; zincrby $key $score $member; zinterstore $key 2 $key $key [WEIGHTS 1 2];
        zmpop 2 $key $key MIN|MAX [COUNT 2]; zmscore $key $member $member; zpopmax $key [$count]; zpopmin $key [$count];
        zrandmember $key [$count]; zrange $key $index $index [REV] [WITHSCORES];
        zrange $key $bound $bound BYSCORE [REV] [LIMIT $index $count]; zrank $key $member; zrem $key $member;
        zrangebyscore $key $bound $bound [WITHSCORES] [LIMIT $index $count]; zremrangebyrank $key $index $index;
        zremrangebyscore $key $bound $bound; zrevrange $key $index $index [WITHSCORES]; zrevrank $key $member;
        zrevrangebyscore $key $bound $bound; zscan $key 0; zscore $key $member; zadd lex 0 $member 0 $member;
        zunionstore $key 2 $key $key [AGGREGATE MIN|MAX]; zlexcount lex $lex $lex; zrangebylex lex $lex $lex;
        zremrangebylex lex $lex $lex; zrevrangebylex lex $lex $lex; zdiff|zinter|zunion 2 $key $key [WITHSCORES]""",
    "streams": """xadd $key $next_id $member $value; xgroup create $key $group 0|0|$ [MKSTREAM];
        xreadgroup GROUP $group $consumer [COUNT 1|2] [BLOCK 1] [NOACK] STREAMS $key >|>|>|0;
        xadd $key [NOMKSTREAM] [MAXLEN 1|3] $id $member $value; xdel $key $id; xgroup create $key $group 0 MKSTREAM;
        xautoclaim $key $group $consumer 0|0|900000 0-0|2-0 [COUNT 1] [JUSTID]; xgroup destroy $key $group;
        xclaim $key $group $consumer 0|0|900000 $id [$id] [JUSTID]; xgroup createconsumer $key $group $consumer;
        xgroup delconsumer $key $group $consumer; xgroup setid $key $group 0|2-0|$; xinfo consumers $key $group;
        xinfo groups $key; xinfo stream $key; xlen $key; xpending $key $group; xpending $key $group - + 9 [$consumer];
        xrange $key -|(1-1|2 +|3 [COUNT 1]; xread [COUNT 1] [BLOCK 1] STREAMS $key 0|2-0|$; xrevrange $key + -|2;
        xtrim $key MAXLEN|MINID 0|2; xreadgroup GROUP g $consumer STREAMS a >; xack $key $group $id [$id]""",
    "Lua": """eval $script 1 $key $value; eval_ro $script 1 $key $value; evalsha $sha 1 $key $value;
        evalsha_ro $sha 1 $key $value; script exists $sha; script flush; script load $script; script load $script""",
    "channels": """publish $channel $value; psubscribe ne*; pubsub channels; pubsub numpat; pubsub numsub $channel;
        punsubscribe ne*; subscribe $channel; unsubscribe $channel; client getname; client id; echo $value; hello;
        client maint_notifications on; client setinfo lib-name x; client setname x; ping [$value]; select 0|1|16; info;
        time; wait 0|1 1; flushall; flushdb; dbsize""",
    "transactions": """incr $key; multi; exec; exec; discard; unwatch; watch $key; watch $key; lpush $key x; get;
        del $key""",
    "keys": """set $key $value; copy $key $key [REPLACE]; del $key [$key]; exists $key $key; expiretime at;
        expire $key $seconds [NX|XX|GT|LT]; expireat at 1|4102444800; persist $key; pexpire $key $ms; set at 1;
        pexpireat at $at_ms; pexpiretime at; pttl $key; randomkey; rename $key $key; renamenx $key $key; touch $key;
        scan 0 [MATCH $pattern] COUNT 99 [TYPE string|list]; ttl $key; type $key; unlink $key; keys $pattern""",
}
TEMPLATES = [[" ".join(one.split()) for one in text.split(";")] for text in GRAMMAR.values()]
UNORDERED = {"keys", "pubsub channels", "sdiff", "sinter", "smembers", "spop", "sunion"}
UNPREDICTABLE = {"client id", "hrandfield", "info", "randomkey", "srandmember", "time", "zrandmember", "hello"}
INTERNAL_FIELDS = {b"idle", b"inactive", b"radix-tree-keys", b"radix-tree-nodes"}


def random_words(rng, group, step):
    def pick(choices):
        return choices[rng.integers(len(choices))]

    own = TEMPLATES[group]
    others = [one for one in TEMPLATES if "multi" not in one]
    template = pick(own if "multi" in own else pick([own[:1], own[:1], *6 * [own], pick(others), TEMPLATES[-1]]))
    seconds = pick((0, -1, 2**63 - 1, *8 * [1000 * (1 + 17 * step % 101)]))  # far apart, because real time passes
    choices = CHOICES | {"seconds": [seconds], "ms": [min(1000 * seconds, 2**63 - 1)], "at_ms": [1000 * YEAR_2100_S]}
    choices["next_id"] = [f"{1 + step // 8}-*"]
    words = re.sub(r"\[(.*?)\]", lambda match: pick((match[1], "")), template).split()
    return [pick(choices.get(word[1:]) if word[0] == "$" else word.split("|")) for word in words]


class Step(NamedTuple):
    words: list
    reply: object

    @property
    def name(self):
        return parse_operation([str(word).encode() for word in self.words]).kind.name

    def comparable(self):
        """Return the name, the words, and the reply without what depends on real time, hash tables or chance."""
        return self.name, self.words, self._stable_reply(self.name, self.reply)

    def _stable_reply(self, name, reply):
        if isinstance(reply, Exception):  # the errors of scripts quote the interpreter
            is_script = name.startswith(("eval", "script"))
            return type(reply).__name__, "WRONGTYPE" in str(reply) if is_script else str(reply).lower()
        if name in UNPREDICTABLE:
            return type(reply).__name__, isinstance(reply, list) and len(reply)
        if name in ("ttl", "pttl") and reply > 0:
            return min(round(reply / (1 if name == "ttl" else 1000), -3), 1e6)
        if name.endswith("scan"):
            return reply[0], sorted(map(repr, reply[1]))
        if name == "xpending" and len(self.words) > 3:
            return [(*entry[:2], entry[3]) for entry in reply]
        if name.startswith("xinfo"):
            records = [reply] if name == "xinfo stream" else reply
            pairs = (one.items() if isinstance(one, dict) else zip(one[::2], one[1::2], strict=True) for one in records)
            return [{key: value for key, value in one if key not in INTERNAL_FIELDS} for one in pairs]
        return sorted(reply) if name in UNORDERED else repr(reply)


async def ask(connection, *words):
    await connection.send_command(*words)
    try:
        return await connection.read_response()
    except redis.ResponseError as error:
        return error


async def messages_after(subscriber, *words):
    """Send a command, and return all that arrives before a marker."""
    await subscriber.send_command(*words)
    await subscriber.send_command("unsubscribe", "marker")
    found = []
    while (message := await subscriber.read_response(push_request=True))[1] != b"marker":
        found.append(message)
    return found


async def play(seed, **address):
    rng, steps = np.random.default_rng(seed), []
    first, second, subscriber, watcher = connections = [redis.asyncio.Connection(**address) for _ in range(4)]
    await ask(first, "flushall")
    await ask(first, "script", "flush")
    for step in range(LENGTH):
        words = random_words(rng, seed % len(TEMPLATES), step)
        if is_watched := rng.random() < 0.3:
            await ask(watcher, "watch", "a")
        if words[0].endswith("subscribe"):
            reply = await messages_after(subscriber, *words)
        else:
            reply = await ask(first if rng.random() < 0.7 else second, *words)
        steps.append(Step(words, reply))
        if is_watched:
            await ask(watcher, "multi")
            steps.append(Step(["exec", "after", *words], await ask(watcher, "exec")))
    for words in (["unsubscribe", *CHOICES["channel"]], ["punsubscribe"]):
        steps.append(Step(words, await messages_after(subscriber, *words)))
    for connection in connections:
        await connection.disconnect()
    return steps


async def play_all(count, **address):
    return [await play(seed, **address) for seed in range(count)]
