"""What all brokers do for the flow of a message: count it, deliver it, and delay its retries.

A message counts from the moment at which it enters a backlog, and only its first outcome counts. Its latency runs from
the start of the request that caused it.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.metrics import periods
from sim.kernel.state import path_codes, payloads
from sim.kernel.state.codes import ALL, CANCELLED, COHORT, ERROR, NONE
from sim.kernel.state.rows import new_call
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import DELIVERED
from sim.kernel.state.tracing import trace_if

RETRY_SALT = np.uint64(0x5245545259)
KILLED_AFTER_ACK = 2
"""The value of `is_acknowledged` once the process of such a job has died."""
JOB_BEGINS = 65
"""The broker operation by which a consumer acknowledges a message before its job."""


@kernel()
def flow_of(S, m):
    return annex(S).flow[annex(S).delivery[m].flow]


@kernel(void, STATE, i8, inline=True)
def expect_delivery(S, m):
    """Count a message that enters a backlog."""
    message, delivery = S.message[m], annex(S).delivery[m]
    delivery.flow = S.arena[S.queue[message.queue].flows + delivery.job]
    delivery.stat, delivery.entered = S.edge[delivery.flow].stat, S.now
    delivery.retries = delivery.is_repeat = delivery.has_started = 0
    periods.begin_work(S, delivery.stat, message.source, message.measured, delivery.sent)
    trace_if(S, message.path, path_codes.MESSAGE_QUEUED, m, 0)


@kernel(void, STATE, i8, i8)
def count_delivery(S, m, outcome):
    """Count a message as handled (OK) or given up (ERROR). One that a duplicate replaces (CANCELLED) is forgotten."""
    delivery, measured = annex(S).delivery[m], S.message[m].measured
    if delivery.stat == NONE:
        return
    if outcome == CANCELLED:
        S.stat[delivery.stat].offered[ALL] -= 1
        S.stat[delivery.stat].offered[COHORT] -= measured
        periods.add_unfinished(S, delivery.stat, S.message[m].source, delivery.sent, -measured)
    else:
        periods.end_work(S, delivery.stat, S.message[m].source, measured, delivery.sent, outcome)
        trace_if(S, S.message[m].path, path_codes.MESSAGE_ENDS, m, outcome)
    delivery.stat = NONE


@kernel(void, STATE, i8)
def count_dead_letter(S, m):
    """Count a message that is about to move to a dead-letter queue, where it is of the usual kind."""
    flow_of(S, m).dead_lettered += S.message[m].measured
    count_delivery(S, m, ERROR)
    annex(S).delivery[m].job = 0


@kernel(i8, STATE, i8, i8, i8, inline=True)
def new_delivery(S, m, c, lane):
    """Return the call that takes a message to its handler in consumer `c`. The caller starts it."""
    message, consumer, delivery = S.message[m], S.consumer[c], annex(S).delivery[m]
    broker = S.broker[S.queue[consumer.queue].broker].instance
    row = new_call(S, broker, message.source, S.arena[consumer.job_edges + delivery.job])
    call = S.call[row]
    call.ticket, call.endpoint = -2 - m, consumer.ordinal
    call.measured, call.depth, call.index = message.measured, message.depth + 1, message.index
    call.fresh, call.kept = derive(message.fresh, np.uint64(message.deliveries)), message.kept
    payloads.load_delivery(S, row, m)
    annex(S).delivery_call[row].consumer, annex(S).delivery_call[row].lane = c, lane
    if delivery.is_repeat:
        flow_of(S, m).redelivered += message.measured
    delivery.is_repeat = 1
    delivery.is_acknowledged = 0
    message.deliveries += 1
    trace_if(S, message.path, DELIVERED, row, m)
    return row


@kernel(i8, STATE, i8, inline=True)
def is_redelivery(S, m):
    """Return whether the next delivery of a message repeats a failed one, and is not a delayed retry."""
    delivery = annex(S).delivery[m]
    return S.message[m].failures > 0 and (delivery.is_repeat != 0 or delivery.retries == 0)


@kernel(i8, STATE, i8, i8, inline=True)
def has_retries_left(S, m, c):
    return annex(S).delivery[m].retries + 1 < S.consumer[c].attempts


@kernel(f8, STATE, i8, i8)
def begin_retry(S, m, c):
    """Count a delayed retry of a message that has failed in consumer `c`, and return the delay in seconds."""
    message, consumer, delivery = S.message[m], S.consumer[c], annex(S).delivery[m]
    backoff_s = consumer.backoff
    for _ in range(delivery.retries):
        backoff_s = min(backoff_s * consumer.factor, consumer.longest_backoff)
    if consumer.backoff_power:
        growth_s = 1.0
        for _ in range(consumer.backoff_power):
            growth_s *= delivery.retries
        backoff_s = min(backoff_s + growth_s, consumer.longest_backoff)
    key = derive(derive(message.fresh, RETRY_SALT), np.uint64(message.deliveries))
    share = uniform(key, 0)
    flow_of(S, m).retried += message.measured
    delivery.retries += 1
    delivery.is_repeat = 0
    delay_s = backoff_s * (consumer.least_share + (1.0 - consumer.least_share) * share)
    delay_s += consumer.backoff_spread * delivery.retries * uniform(key, 1)
    trace_if(S, message.path, path_codes.MESSAGE_DELAYED, m, np.float64(delay_s).view(np.int64))
    return delay_s
