"""What servers say about their load: in each answer, when a client asks, and when they become idle.

The kernel's entry to reports, compiled apart from the main loop: only runs with a policy that asks for them pay for it.

A server measures itself as real ones do. Its use of CPU and its requests per second are those of its last whole second.
Its service time is a moving average of weight ALPHA that begins at 0 and leaves out failures, as for searches in
Elasticsearch 9 (`TaskExecutionTimeTrackingEsThreadPoolExecutor`, `searchAutoscalingEWMA`). The latency that it promises
is the median of recent requests that found about as many others as there are now (Wydrowski et al., "Load is not what
you should balance: Introducing Prequal", NSDI 2024).

A probe is a small message, which takes the network's latency each way and may be lost. To answer it costs no CPU. A
dead server says nothing, and a paused one answers later. An instance that has started, or has nothing left to do, tells
one of its clients, drawn at random (Lu et al., "Join-Idle-Queue", Performance Evaluation 68, 2011).
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import address_of, invoke
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import Unit, f8, i8, kernel, u8, void
from sim.core.compiled.keys import NETWORK_BACK, NETWORK_OUT, PROBES
from sim.kernel.resources import pauses
from sim.kernel.rpc.channels import reset_channel
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, reported_of, state_at, vitals_of
from sim.kernel.state.metric_tables import RANGES, RECENT
from sim.kernel.state.rows import deaths_of, free_task, is_up, new_task
from sim.kernel.state.tables import STATE
from sim.kernel.transport import packets

WINDOW_S, ALPHA, MESSAGE_BYTES = 1.0, 0.1, 100.0

# What an instance knows about itself --------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def begin_window(S, host):
    """Close an instance's window if it is long enough, and begin the next."""
    vitals, instance = vitals_of(S)[host], S.instance[host]
    elapsed = S.now - vitals.since
    if elapsed < WINDOW_S:
        return
    busy = instance.busy_area + instance.share * (S.now - instance.settled)
    vitals.utilization = (busy - vitals.busy) / (elapsed * instance.own_cores)
    vitals.rate = vitals.answered / elapsed
    vitals.errors = vitals.failed / elapsed
    vitals.since = S.now
    vitals.busy = busy
    vitals.answered = 0
    vitals.failed = 0


@kernel(i8, i8)
def range_of(present):
    """0, 1, 2–3, 4–7 …: the range that a number of requests falls into."""
    found = 0
    while present > 0 and found < RANGES - 1:
        present >>= 1
        found += 1
    return found


@kernel(f8, STATE, i8, i8)
def median_latency(S, host, of):
    """The median (the lower of two) of the recent latencies of a range that has some."""
    vitals = vitals_of(S)[host]
    count, first = min(vitals.count[of], RECENT), of * RECENT
    for one in range(first, first + count):
        below, equal = 0, 0
        for other in range(first, first + count):
            below += vitals.latency_s[other] < vitals.latency_s[one]
            equal += vitals.latency_s[other] == vitals.latency_s[one]
        if below <= (count - 1) // 2 < below + equal:
            return vitals.latency_s[one]
    return 0.0


@kernel(f8, STATE, i8, i8)
def expected_latency(S, host, present):
    """What a request that finds so many others may expect: by the range nearest to it that has latencies."""
    near = range_of(present)
    for distance in range(RANGES):
        if near >= distance and vitals_of(S)[host].count[near - distance] > 0:
            return median_latency(S, host, near - distance)
        if near + distance < RANGES and vitals_of(S)[host].count[near + distance] > 0:
            return median_latency(S, host, near + distance)
    return 0.0


@kernel(void, STATE, i8, i8, i8)
def learn(S, host, row, outcome):
    """An instance has answered a request."""
    vitals, report = vitals_of(S)[host], reported_of(S)[row]
    vitals.answered += 1
    if outcome != OK:
        vitals.failed += 1
        return
    vitals.service_s += ALPHA * (S.now - report.begun - vitals.service_s)
    of = range_of(report.found)
    vitals.latency_s[of * RECENT + vitals.count[of] % RECENT] = S.now - S.task[row].arrived
    vitals.count[of] += 1


@kernel(void, STATE, i8, i8)
def write(S, host, row):
    """Let a task's answer, or a message, say how an instance is now."""
    begin_window(S, host)
    vitals, instance, report = vitals_of(S)[host], S.instance[host], reported_of(S)[row]
    report.known = 1
    report.present = instance.in_system
    report.waiting = instance.queue_length
    report.utilization = vitals.utilization
    report.rate = vitals.rate
    report.errors = vitals.errors
    report.service_s = vitals.service_s
    report.latency_s = 0.0


# Messages -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8, i8, u8)
def new_message(S, channel, client, source, host, key):
    """A message between a client (an instance, or the source where that is -1) and a server."""
    row = new_task(S)
    task = S.task[row]
    task.state = codes.REPORTING
    task.edge = NONE
    task.instance = host
    task.client_instance = client
    task.source = source
    task.index = 0
    task.fresh = key
    task.sent = S.now
    task.carries = channel
    task.carries_generation = deaths_of(S, client)
    task.join_needed = 0
    task.pc = codes.FAILED_PC
    return row


@kernel(void, STATE, i8, i8)
def post(S, row, kind):
    """Let a message travel: to the server (QUESTIONED), or to the client (TOLD)."""
    task = S.task[row]
    client, server = packets.client_place(S, row), S.instance[task.instance].node
    if kind == codes.QUESTIONED:
        time = packets.transit(S, client, server, MESSAGE_BYTES, derive(task.fresh, NETWORK_OUT), 0)
    else:
        time = packets.transit(S, server, client, MESSAGE_BYTES, derive(task.fresh, NETWORK_BACK), 0)
    if time < 0.0:
        free_task(S, row)
    else:
        schedule(S, S.now + time, DATA, kind, row, task.generation)


@kernel(void, STATE, i8)
def send_probes(S, attempt):
    """After an attempt has left, its client's policy may ask some servers how they are."""
    task = S.task[attempt]
    channel = S.call[task.call].channel
    hook, key = S.policy[S.channel[channel].policy].probe, derive(task.fresh, PROBES)
    first, number = S.service[S.channel[channel].service].first_instance, 0
    while hook:
        endpoint = invoke(hook, address_of(S), channel, key, number, 0.0, NONE)
        if endpoint < 0 or endpoint >= S.service[S.channel[channel].service].instance_count:
            return
        message_key = derive(key, np.uint64(number))
        row = new_message(S, channel, task.client_instance, task.source, first + endpoint, message_key)
        post(S, row, codes.QUESTIONED)
        number += 1


@kernel(void, STATE, i8, u8)
def tell_idle(S, host, key):
    """An instance that has nothing to do says so to one of its clients that live."""
    service = S.service[S.instance[host].service]
    if service.hearer_count == 0:
        return
    drawn = int(uniform(key, 0) * service.hearer_count)
    for number in range(drawn, drawn + service.hearer_count):
        hearer = service.hearers + 2 * (number % service.hearer_count)
        client = S.arena[hearer + 1]
        if client < 0 or is_up(S, client):
            row = new_message(S, S.arena[hearer], max(client, NONE), max(-1 - client, NONE), host, key)
            S.task[row].join_needed = 1
            post(S, row, codes.TOLD)
            return


@kernel(void, STATE, i8)
def reach_server(S, row):
    """A probe comes in."""
    task = S.task[row]
    if not is_up(S, task.instance):
        free_task(S, row)
    elif pauses.is_paused(S, task.instance):
        pauses.hold(S, codes.QUESTIONED, row, task.generation)
    else:
        write(S, task.instance, row)
        reported_of(S)[row].latency_s = expected_latency(S, task.instance, S.instance[task.instance].in_system)
        post(S, row, codes.TOLD)


@kernel(void, STATE, i8)
def reach_client(S, row):
    """A server's report reaches a client, unless the client has died since it asked."""
    task = S.task[row]
    client, channel = task.client_instance, task.carries
    if client != NONE and (not is_up(S, client) or deaths_of(S, client) != task.carries_generation):
        free_task(S, row)
        return
    if pauses.is_paused(S, client):
        pauses.hold(S, codes.TOLD, row, task.generation)
        return
    if S.channel[channel].client == 0:
        reset_channel(S, channel)
    policy = S.policy[S.channel[channel].policy]
    hook = policy.on_idle if task.join_needed else policy.on_report
    endpoint = task.instance - S.service[S.channel[channel].service].first_instance
    if hook:
        invoke(hook, address_of(S), channel, np.uint64(row), endpoint, task.sent, OK)
    free_task(S, row)


# Tasks --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def note_departure(S, row, outcome):
    """A task has left its instance."""
    host = S.task[row].instance
    if outcome <= codes.ERROR:
        learn(S, host, row, outcome)
        write(S, host, row)
    if S.instance[host].in_system == 0:
        tell_idle(S, host, derive(S.task[row].fresh, PROBES))


@kernel(void, STATE)
def see_who_started(S):
    """A process that has started remembers nothing, and has nothing to do."""
    for host in range(len(vitals_of(S))):  # disks, queues and links, which come after the processes, have none
        vitals = vitals_of(S)[host]
        if vitals.deaths == deaths_of(S, host) or not is_up(S, host):
            continue
        vitals.deaths = deaths_of(S, host)
        vitals.since = S.now
        vitals.busy = S.instance[host].busy_area
        vitals.answered = 0
        vitals.failed = 0
        vitals.utilization = 0.0
        vitals.rate = 0.0
        vitals.errors = 0.0
        vitals.service_s = 0.0
        for of in range(RANGES):
            vitals.count[of] = 0
        tell_idle(S, host, derive(derive(S.source[0].key, PROBES), np.uint64(host + (vitals.deaths << 32))))


REPORTS = Unit("reports")


@REPORTS.entry(*HOOK)
def reports(address, row, key, value, unused, what):
    """The kernel's one way in. `row` is a task or a message; `value` the generation of a message, or how a task ended
    that has left."""
    S = state_at(address)
    if what == codes.LEFT:
        note_departure(S, row, value)
    elif what == codes.SEATED:
        reported_of(S)[row].found = S.instance[S.task[row].instance].in_system - 1
        reported_of(S)[row].begun = S.now
    elif what == codes.TAKEN_UP:
        reported_of(S)[row].begun = S.now
    elif what == codes.SENT:
        send_probes(S, row)
    elif what == codes.LIVES:
        see_who_started(S)
    elif S.task[row].generation != value:
        return 0
    elif what == codes.QUESTIONED:
        reach_server(S, row)
    elif what == codes.TOLD:
        reach_client(S, row)
    return 0
