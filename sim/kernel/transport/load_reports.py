"""Server load reports, sent with each response, in reply to a probe, or when a server becomes idle.

This module is compiled separately, so only runs with a policy that uses reports pay for it.

A server measures itself as real servers do. CPU utilization and request rate cover its last full second. Service time
is a moving average with weight ALPHA that starts at 0 and excludes failures, as for searches in Elasticsearch 9
(`TaskExecutionTimeTrackingEsThreadPoolExecutor`, `searchAutoscalingEWMA`). The latency estimate is the median of recent
requests at a similar concurrency (Wydrowski et al., "Load is not what you should balance: Introducing Prequal", NSDI
2024).

A probe is a small message that takes the network latency each way and may be lost. Answering it uses no CPU. A dead
server does not reply, and a paused one replies later. An instance that has just started or become idle notifies one
random client (Lu et al., "Join-Idle-Queue", Performance Evaluation 68, 2011).
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import CompilationUnit, f8, i8, kernel, u8, void
from sim.core.compiled.keys import NETWORK_BACK, NETWORK_OUT, PROBES
from sim.kernel.resources import pauses
from sim.kernel.rpc.channels import reset_channel
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, load_report_table, load_stats_table, state_at
from sim.kernel.state.metric_tables import RANGES, RECENT
from sim.kernel.state.rows import crash_count, free_task, is_instance_up, new_task
from sim.kernel.state.tables import STATE
from sim.kernel.transport import packets

WINDOW_S, ALPHA, MESSAGE_BYTES = 1.0, 0.1, 100.0

# Measurements at the server -------- --------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def start_load_report_window(S, host):
    """Close an instance's load-reporting window if it has lasted long enough, and start the next window."""
    stats, instance = load_stats_table(S)[host], S.instance[host]
    elapsed = S.now - stats.since
    if elapsed < WINDOW_S:
        return
    busy = instance.busy_area + instance.share * (S.now - instance.settled)
    stats.utilization = (busy - stats.busy) / (elapsed * instance.own_cores)
    stats.rate = stats.answered / elapsed
    stats.errors = stats.failed / elapsed
    stats.since = S.now
    stats.busy = busy
    stats.answered = 0
    stats.failed = 0


@kernel(i8, i8)
def concurrency_range(present):
    """Return the index of the power-of-two range (0, 1, 2–3, 4–7 …) that contains a number of concurrent requests."""
    found = 0
    while present > 0 and found < RANGES - 1:
        present >>= 1
        found += 1
    return found


@kernel(f8, STATE, i8, i8)
def median_latency(S, host, range_index):
    """Return the lower median of the recent latencies in a non-empty concurrency range."""
    stats = load_stats_table(S)[host]
    count, first = min(stats.count[range_index], RECENT), range_index * RECENT
    for one in range(first, first + count):
        below, equal = 0, 0
        for other in range(first, first + count):
            below += stats.latency_s[other] < stats.latency_s[one]
            equal += stats.latency_s[other] == stats.latency_s[one]
        if below <= (count - 1) // 2 < below + equal:
            return stats.latency_s[one]
    return 0.0


@kernel(f8, STATE, i8, i8)
def expected_latency(S, host, present):
    """Estimate the latency at `present` concurrent requests from the nearest range that has samples."""
    near = concurrency_range(present)
    for distance in range(RANGES):
        if near >= distance and load_stats_table(S)[host].count[near - distance] > 0:
            return median_latency(S, host, near - distance)
        if near + distance < RANGES and load_stats_table(S)[host].count[near + distance] > 0:
            return median_latency(S, host, near + distance)
    return 0.0


@kernel(void, STATE, i8, i8, i8)
def record_completion(S, host, row, outcome):
    """Update an instance's load measurements with a request that it has answered."""
    stats, report = load_stats_table(S)[host], load_report_table(S)[row]
    stats.answered += 1
    if outcome != OK:
        stats.failed += 1
        return
    stats.service_s += ALPHA * (S.now - report.begun - stats.service_s)
    range_index = concurrency_range(report.found)
    stats.latency_s[range_index * RECENT + stats.count[range_index] % RECENT] = S.now - S.task[row].arrived
    stats.count[range_index] += 1


@kernel(void, STATE, i8, i8)
def write_load_report(S, host, row):
    """Write an instance's current load into the report of a response or message."""
    start_load_report_window(S, host)
    stats, instance, report = load_stats_table(S)[host], S.instance[host], load_report_table(S)[row]
    report.known = 1
    report.present = instance.in_system
    report.waiting = instance.queue_length
    report.utilization = stats.utilization
    report.rate = stats.rate
    report.errors = stats.errors
    report.service_s = stats.service_s
    report.latency_s = 0.0


# Messages -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8, i8, u8)
def new_load_message(S, channel, client, source, host, key):
    """Allocate a load probe or load report between a server and a client instance, or a traffic class if `client` is
    -1."""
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
    task.carries_generation = crash_count(S, client)
    task.join_needed = 0
    task.pc = codes.FAILED_PC
    return row


@kernel(void, STATE, i8, i8)
def send_load_message(S, row, kind):
    """Send a message to the server (LOAD_PROBE) or to the client (LOAD_REPORT). It may be lost."""
    task = S.task[row]
    client, server = packets.client_location(S, row), S.instance[task.instance].node
    if kind == codes.LOAD_PROBE:
        time = packets.transit_time(S, client, server, MESSAGE_BYTES, derive(task.fresh, NETWORK_OUT), 0)
    else:
        time = packets.transit_time(S, server, client, MESSAGE_BYTES, derive(task.fresh, NETWORK_BACK), 0)
    if time < 0.0:
        free_task(S, row)
    else:
        schedule(S, S.now + time, DATA, kind, row, task.generation)


@kernel(void, STATE, i8)
def send_probes(S, attempt):
    """Send the load probes that a client's policy requests after an attempt."""
    task = S.task[attempt]
    channel = S.call[task.call].channel
    hook, key = S.policy[S.channel[channel].policy].probe, derive(task.fresh, PROBES)
    first, number = S.service[S.channel[channel].service].first_instance, 0
    while hook:
        endpoint = call_by_address(hook, address_of(S), channel, key, number, 0.0, NONE)
        if endpoint < 0 or endpoint >= S.service[S.channel[channel].service].instance_count:
            return
        message_key = derive(key, np.uint64(number))
        row = new_load_message(S, channel, task.client_instance, task.source, first + endpoint, message_key)
        send_load_message(S, row, codes.LOAD_PROBE)
        number += 1


@kernel(void, STATE, i8, u8)
def notify_idle(S, host, key):
    """Tell one random live client's load balancer that a server instance has become idle, as in Join-Idle-Queue."""
    service = S.service[S.instance[host].service]
    if service.hearer_count == 0:
        return
    drawn = int(uniform(key, 0) * service.hearer_count)
    for number in range(drawn, drawn + service.hearer_count):
        hearer = service.hearers + 2 * (number % service.hearer_count)
        client = S.arena[hearer + 1]
        if client < 0 or is_instance_up(S, client):
            row = new_load_message(S, S.arena[hearer], max(client, NONE), max(-1 - client, NONE), host, key)
            S.task[row].join_needed = 1
            send_load_message(S, row, codes.LOAD_REPORT)
            return


@kernel(void, STATE, i8)
def receive_probe(S, row):
    """Reply to a load probe that has reached a server."""
    task = S.task[row]
    if not is_instance_up(S, task.instance):
        free_task(S, row)
    elif pauses.is_paused(S, task.instance):
        pauses.defer_event(S, codes.LOAD_PROBE, row, task.generation)
    else:
        write_load_report(S, task.instance, row)
        load_report_table(S)[row].latency_s = expected_latency(S, task.instance, S.instance[task.instance].in_system)
        send_load_message(S, row, codes.LOAD_REPORT)


@kernel(void, STATE, i8)
def receive_report(S, row):
    """Pass a load report to a client's policy, unless the client has crashed since it was requested."""
    task = S.task[row]
    client, channel = task.client_instance, task.carries
    if client != NONE and (not is_instance_up(S, client) or crash_count(S, client) != task.carries_generation):
        free_task(S, row)
        return
    if pauses.is_paused(S, client):
        pauses.defer_event(S, codes.LOAD_REPORT, row, task.generation)
        return
    if S.channel[channel].client == 0:
        reset_channel(S, channel)
    policy = S.policy[S.channel[channel].policy]
    hook = policy.on_idle if task.join_needed else policy.on_report
    endpoint = task.instance - S.service[S.channel[channel].service].first_instance
    if hook:
        call_by_address(hook, address_of(S), channel, np.uint64(row), endpoint, task.sent, OK)
    free_task(S, row)


# Tasks --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def handle_departure(S, row, outcome):
    """Update a server's load measurements and write its load report when a request leaves it. If the server is now
    idle, tell one of its clients' load balancers."""
    host = S.task[row].instance
    if outcome <= codes.ERROR:
        record_completion(S, host, row, outcome)
        write_load_report(S, host, row)
    if S.instance[host].in_system == 0:
        notify_idle(S, host, derive(S.task[row].fresh, PROBES))


@kernel(void, STATE)
def reset_started_instances(S):
    """Reset the load measurements of instances that have just started, and tell client load balancers that they are
    idle."""
    for host in range(len(load_stats_table(S))):  # disks, queues and links, which come after the processes, have none
        stats = load_stats_table(S)[host]
        if stats.deaths == crash_count(S, host) or not is_instance_up(S, host):
            continue
        stats.deaths = crash_count(S, host)
        stats.since = S.now
        stats.busy = S.instance[host].busy_area
        stats.answered = 0
        stats.failed = 0
        stats.utilization = 0.0
        stats.rate = 0.0
        stats.errors = 0.0
        stats.service_s = 0.0
        for range_index in range(RANGES):
            stats.count[range_index] = 0
        notify_idle(S, host, derive(derive(S.source[0].key, PROBES), np.uint64(host + (stats.deaths << 32))))


REPORTS = CompilationUnit("reports")


@REPORTS.entry(*HOOK)
def handle_load_reports(address, row, key, value, unused, operation):
    """Handle a kernel operation or event for load reports.

    `row` is a task or a message. `value` is the message's generation, or the outcome of a task that has left.
    """
    S = state_at(address)
    if operation == codes.LEFT:
        handle_departure(S, row, value)
    elif operation == codes.ADMITTED:
        load_report_table(S)[row].found = S.instance[S.task[row].instance].in_system - 1
        load_report_table(S)[row].begun = S.now
    elif operation == codes.DEQUEUED:
        load_report_table(S)[row].begun = S.now
    elif operation == codes.SENT:
        send_probes(S, row)
    elif operation == codes.DETECT_STARTS:
        reset_started_instances(S)
    elif S.task[row].generation != value:
        return 0
    elif operation == codes.LOAD_PROBE:
        receive_probe(S, row)
    elif operation == codes.LOAD_REPORT:
        receive_report(S, row)
    return 0
