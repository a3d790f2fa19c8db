"""Connections between consumers and their broker: made, lost, and made again.

A process that dies resets its connections. A host that dies is silent, and so is a process that stands still or is cut
off: once every `heartbeat` the broker looks whether anything has come from it, and gives the connection up when twice
nothing has (`rabbit_heartbeat.erl`). Either way it puts back what the consumer had. What its handlers go on to finish
then is done twice, since nobody takes their word. Consumers look after their broker in the same way.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.rpc.call_completion import cancel_call
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import is_up
from sim.kernel.state.tables import STATE
from sim.kernel.transport.packets import is_reachable
from sim.systems.stores.rabbitmq.deliveries import check_out, line_up_consumer, unhand
from sim.systems.stores.rabbitmq.log import log_command, lose_unwritten, put_back
from sim.systems.stores.rabbitmq.tables import DISCARD, NO_COMMAND, PUT_BACK, SETTLE, broker_of, node_of

CONSUMER = np.uint64(2**40)
"""Salt by which a broker's key is derived into those of its consumers."""
SILENCE = np.uint64(2**41)
"""The same, for how long their dead hosts are not missed."""
STANDSTILL = np.uint64(2**42)
"""The same, for living consumers from which nothing comes."""


@kernel(void, STATE, i8)
def hang_up(S, m):
    """The broker no longer waits for a message's acknowledgement. If nobody is there who could send one, or the message
    has not got through, the call ends; otherwise it goes on, and what comes of it is only counted."""
    message = S.message[m]
    row = message.call
    message.call = NONE
    consumer, attempt = S.consumer[message.consumer], S.call[row].first_attempt
    is_lost = attempt != NONE and S.task[attempt].state == codes.SILENT
    if attempt != NONE and S.task[attempt].state in (codes.FLYING, codes.DIALLING):
        is_lost = not is_paused(S, consumer.instance)
    if consumer.up == 0 or is_lost:
        message.calls -= 1
        cancel_call(S, row, 0)


@kernel(void, STATE, i8)
def lose_consumer(S, c):
    """The broker gives a consumer's connection up: what it has is put back."""
    consumer = S.consumer[c]
    consumer.subscribed = 0
    consumer.epoch += 1
    m = consumer.first
    while m != NONE:
        following = S.message[m].after
        if S.message[m].call != NONE:
            hang_up(S, m)
            log_command(S, m, PUT_BACK)
        m = following


@kernel(void, STATE, i8, f8)
def subscribe_later(S, c, wait_s):
    """A consumer that lives connects after so many seconds; its first message takes its time."""
    consumer = S.consumer[c]
    broker = broker_of(S, c)
    if consumer.up and broker.up:
        consumer.dialling = 1
        consumer.dials += 1
        wait_s += delay_to_broker(S, c)
        schedule(S, S.now + wait_s, DATA, codes.SUBSCRIBED, c, consumer.dials)


@kernel(f8, STATE, i8)
def delay_to_broker(S, c):
    consumer = S.consumer[c]
    broker = broker_of(S, c)
    key = derive(derive(broker.key, CONSUMER + np.uint64(c)), np.uint64(consumer.dials))
    return instance_latency(S, consumer.instance, broker.instance, key)


@kernel(void, STATE, i8, i8)
def subscribe(S, c, dial):
    """A consumer's connection is there. One of an earlier life is given up first."""
    consumer = S.consumer[c]
    if consumer.dials != dial or consumer.up == 0 or broker_of(S, c).up == 0:
        return
    consumer.dialling = 0
    if consumer.silent:
        consumer.lapsed = 1
        return
    lose_consumer(S, c)
    consumer.subscribed = 1
    consumer.room = consumer.prefetch
    line_up_consumer(S, c)
    check_out(S, consumer.queue)


@kernel(void, STATE, i8)
def sign_off(S, c):
    """An instance that is told to end cancels its subscription (basic.cancel). It still handles what it has."""
    if S.consumer[c].up:
        schedule(S, S.now + delay_to_broker(S, c), DATA, codes.SIGNED_OFF, c, S.consumer[c].epoch)


@kernel(void, STATE, i8)
def watch_consumer(S, c):
    """A consumer's process has died, or lives again. Its host tells the broker; a dead host tells nobody."""
    consumer = S.consumer[c]
    up = is_up(S, consumer.instance)
    if up == consumer.up:
        return
    consumer.up = up
    consumer.dials += 1
    consumer.dialling = 0
    if up:
        subscribe_later(S, c, 0.0)
        return
    broker = broker_of(S, c)
    wait_s = broker.heartbeat * (2.0 + uniform(derive(broker.key, SILENCE + np.uint64(c)), consumer.dials))
    if S.node[S.instance[consumer.instance].node].down == 0:
        wait_s = delay_to_broker(S, c)
    schedule(S, S.now + wait_s, DATA, codes.LAPSED, c, consumer.epoch)


@kernel(b1, STATE, i8)
def is_silent(S, c):
    """Does nothing pass between a consumer and its broker, because one of them stands still, or the network is cut?"""
    host, broker = S.consumer[c].instance, broker_of(S, c).instance
    if S.paused and (is_paused(S, host) or is_paused(S, broker)):
        return True
    here, there = S.instance[host].node, S.instance[broker].node
    return not (is_reachable(S, here, there) and is_reachable(S, there, here))


@kernel(void, STATE, i8)
def watch_silence(S, c):
    """Nothing passes any more between a consumer and its broker, or something does again."""
    consumer = S.consumer[c]
    broker, silent = broker_of(S, c), is_silent(S, c)
    if silent == (consumer.silent > 0):
        return
    consumer.silent = 1 if silent else 0
    consumer.silences += 1
    if silent:
        wait_s = broker.heartbeat * (2.0 + uniform(derive(broker.key, STANDSTILL + np.uint64(c)), consumer.silences))
        schedule(S, S.now + wait_s, DATA, codes.SILENCED, c, consumer.silences)
    elif consumer.lapsed:  # a broker that stood still reads first what had come from the consumer
        consumer.lapsed = 0
        schedule(S, S.now, DATA, codes.LAPSED, c, consumer.epoch)
        subscribe_later(S, c, broker.reconnect)


@kernel(void, STATE, i8, i8)
def give_up(S, c, silence):
    """A silence has lasted for too long: who is awake closes the connection."""
    consumer = S.consumer[c]
    broker_sleeps = is_paused(S, broker_of(S, c).instance)
    if consumer.silences != silence or (broker_sleeps and is_paused(S, consumer.instance)):
        return
    consumer.lapsed = 1
    if not broker_sleeps:
        lose_consumer(S, c)


@kernel(void, STATE, i8)
def watch_broker(S, b):
    """A broker's process has died, or lives again."""
    broker = node_of(S, b)
    up = is_up(S, broker.instance)
    if up == broker.up:
        return
    broker.up = up
    if up == 0:
        broker.died = S.now
        lose_unwritten(S, b)
    for c in range(S.consumers):
        if S.queue[S.consumer[c].queue].broker != b:
            continue
        if up:
            away_s = S.now - broker.died
            subscribe_later(S, c, np.ceil(away_s / broker.reconnect) * broker.reconnect - away_s)
        else:
            disconnect(S, c)


@kernel(void, STATE, i8)
def disconnect(S, c):
    """With its broker, a consumer's connection is gone. What it has is back in the queue, as the log says; what its
    handlers still do is not known there."""
    consumer = S.consumer[c]
    consumer.subscribed = 0
    consumer.epoch += 1
    consumer.dialling = 0
    while consumer.first != NONE:
        m = consumer.first
        S.message[m].call = NONE
        unhand(S, m)
        if S.message[m].command == NO_COMMAND:
            put_back(S, m)


@kernel(void, STATE, i8, i8)
def acknowledge(S, m, outcome):
    """The delivery of a message has ended, well or not."""
    c = S.message[m].consumer
    consumer = S.consumer[c]
    if outcome == codes.OK:
        log_command(S, m, SETTLE)
    elif outcome == codes.RESET or outcome == codes.REFUSED:
        consumer.subscribed = 0
        log_command(S, m, PUT_BACK)
        lose_consumer(S, c)
        if consumer.dialling == 0:
            subscribe_later(S, c, broker_of(S, c).reconnect)
    else:
        log_command(S, m, PUT_BACK if consumer.puts_back and outcome != codes.TOO_DEEP else DISCARD)
