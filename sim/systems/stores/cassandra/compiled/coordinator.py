"""The coordinator of reads and writes.

A request fails immediately if too few replicas are believed to be up. A write goes to all live replicas. A read goes to
the nearest ones, as many as it needs, and to one more if they are slow. If their versions differ, it reads again and,
with blocking read repair, updates the outdated ones before it responds (`service/reads/AbstractReadExecutor.java`,
commit 1b16fee551).
"""

import numpy as np

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.metrics.flows import count_read
from sim.kernel.resources.timeouts import apply_clock_drift
from sim.kernel.rpc import versions
from sim.kernel.rpc.call_completion import resume_task
from sim.kernel.state.codes import NONE, SIGNAL_STORE
from sim.kernel.state.payloads import request_bytes, response_bytes
from sim.kernel.state.requests import _key_in_table, table_of
from sim.kernel.state.rows import signal_control_plane
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.version_tables import MISSED_OWN_WRITE, READS, STALE
from sim.model.steps.commands import APPENDED
from sim.model.steps.draws import step_random_key
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.compiled.hints import add_hint, finish_delivery
from sim.systems.stores.cassandra.compiled.replica import ask_replica
from sim.systems.stores.cassandra.compiled.requests import (
    close_request,
    open_request,
    peer_of,
    release_request,
    set_expiry_timer,
)
from sim.systems.stores.cassandra.compiled.rows import row_of, take_token
from sim.systems.stores.cassandra.compiled.tables import STORE, schedule_event

FEWEST_SAMPLES = 100
"""The number of reads that the percentile for speculation needs."""
TIE_MARGIN = 1.001
"""Factor on that percentile, so that a read whose latency equals it does not speculate."""
POSITIONS, UNRANKED = 1 << 16, 1 << 20
"""Upper bounds on the position and on the rank of a replica."""
PIVOT_STRIDE = 1619
"""A prime above LATENCY_SAMPLES, by which pivots are taken out of order, since latencies may rise steadily."""


@kernel(void, STATE, STORE, i8, inline=True)
def record_success(S, store, r):
    """Acknowledge a write, or count a read and whether it is stale."""
    request = tables.requests(store)[r]
    task, row = S.task[request.task], tables.rows(store)[request.row]
    if S.has_payloads:
        annex(S).task_payload[request.task].version = request.version
    if request.operation == tables.WRITE:
        row.acknowledged = max(row.acknowledged, request.version)
        if task.source != NONE:
            versions.acknowledge_write(S, request.task, store.number, 0, request.version)
    elif task.source != NONE:
        first, missed_write = versions.first_counter(S, store.number, task.source), 0
        S.read_counts[first + READS] += 1
        count_read(S, request.task, request.version < request.acknowledged)
        if request.version < request.acknowledged:
            S.read_counts[first + STALE] += 1
            S.read_counts[first + MISSED_OWN_WRITE] += request.version < request.own_version
        if request.version < row.acknowledged:
            missed_write = versions.last_write(S, store.number, request.task)
        versions.add_store_read(S, request.task, store.number, missed_write)


@kernel(void, STATE, STORE, i8, i8)
def respond(S, store, r, result):
    """Resume a request's handler, unless it has been cancelled."""
    request = tables.requests(store)[r]
    request.phase = tables.OVER
    if S.task[request.task].generation == request.generation:
        store.results[result] += S.cohort_start <= request.begun_s <= S.cohort_end
        if result == tables.SUCCEEDED:
            record_success(S, store, r)
        resume_task(S, request.task, result == tables.SUCCEEDED)


@kernel(f8, tables.SERVER, f8)
def latency_quantile(server, share):
    """Return a quantile of the recent reads' latencies in seconds, by a quickselect that moves no sample."""
    count = min(server.reads, tables.LATENCY_SAMPLES)
    rank, low_s, high_s = min(int(share * count), count - 1), -1.0, np.inf
    for step in range(count):
        pivot_s = server.latencies_s[step * PIVOT_STRIDE % count]
        if low_s < pivot_s < high_s:
            below = 0
            for sample in range(count):
                below += server.latencies_s[sample] < pivot_s
            if below <= rank:
                low_s = pivot_s
            else:
                high_s = pivot_s
    return low_s


@kernel(f8, STATE, STORE, tables.SERVER, inline=True)
def speculation_delay(S, store, server):
    """Return the seconds after which a read asks one more replica. A percentile is renewed once per read timeout."""
    if store.speculation_s >= 0.0:
        return store.speculation_s
    if server.reads < FEWEST_SAMPLES:
        return store.operation[tables.READ].timeout_s / 2.0
    if S.now >= server.percentile_due_s:
        server.percentile_s = TIE_MARGIN * latency_quantile(server, -store.speculation_s)
        server.percentile_due_s = S.now + store.operation[tables.READ].timeout_s
    return server.percentile_s


@kernel(void, STATE, STORE, i8, i8, inline=True)
def plan_speculation(S, store, r, position):
    request = tables.requests(store)[r]
    server = tables.servers(store)[request.coordinator]
    due_s = S.now + apply_clock_drift(S, server.instance, speculation_delay(S, store, server))
    if due_s < request.expires_s:
        request.spare = position
        request.references += 1
        schedule_event(S, store, due_s, request.coordinator, tables.SPECULATION, r)


@kernel(void, STATE, STORE, i8, inline=True)
def speculate(S, store, r):
    if tables.requests(store)[r].phase == tables.FIRST_READ:
        ask_replica(S, store, r, tables.requests(store)[r].spare)
    release_request(store, r)


@kernel(i8, STORE, i8, i8, i8, inline=True)
def rank_replicas(store, server, partition, max_distance):
    """Sort a partition's replicas into `ranks` as distance * POSITIONS + position, with those that are down last.
    Return how many live ones are within `max_distance`. Branches on the ranks would be unpredictable."""
    ranks, peers, placements, live = tables.ranks(store), tables.peers(store), tables.placements(store), 0
    first_peer, first_slot = server * store.data_servers, partition * store.replicas
    for position in range(store.replicas):
        peer = peers[first_peer + placements[first_slot + position]]
        rank = peer.is_down * UNRANKED + peer.distance * POSITIONS + position
        live += rank < (max_distance + 1) * POSITIONS
        for earlier in range(position):
            ranks[earlier], rank = min(ranks[earlier], rank), max(ranks[earlier], rank)
        ranks[position] = rank
    return live


@kernel(void, STATE, STORE, i8, i8, inline=True)
def start_read(S, store, r, live):
    """Ask the nearest of the `live` replicas that count for the consistency level."""
    request = tables.requests(store)[r]
    request.phase, request.acknowledged = tables.FIRST_READ, tables.rows(store)[request.row].acknowledged
    task = S.task[request.task]
    if task.source != NONE:
        own_write = versions.last_own_write(S, store.number, request.task)
        request.own_version = S.own_write[own_write].log_index
    for nearest in range(min(store.first_reads, live)):
        ask_replica(S, store, r, tables.ranks(store)[nearest] & (POSITIONS - 1))
    if live > store.first_reads:
        plan_speculation(S, store, r, tables.ranks(store)[store.first_reads] & (POSITIONS - 1))


@kernel(void, STATE, STORE, i8, inline=True)
def start_write(S, store, r):
    request = tables.requests(store)[r]
    store.timestamp += 1
    request.phase, request.version = tables.WRITING, store.timestamp
    if S.has_payloads and S.task[request.task].carries != NONE:
        signal_control_plane(S, SIGNAL_STORE, request.task, request.generation, APPENDED, request.version)
    for position in range(store.replicas):
        if tables.peers(store)[peer_of(store, r, position)].is_down:
            add_hint(S, store, r, position)
        else:
            ask_replica(S, store, r, position)


@kernel(void, STATE, tables.REQUEST, i8)
def describe_value(S, request, task_row):
    """Note the call for which a request works, and the size of its value: that of the call's request or response."""
    while S.task[task_row].parent != NONE:
        task_row = S.task[task_row].parent
    request.owner, request.value_bytes = S.task[task_row].edge, 0.0
    if request.owner != NONE:
        is_write = request.operation == tables.WRITE
        request.value_bytes = request_bytes(S, task_row) if is_write else response_bytes(S, task_row)


@kernel(void, STATE, STORE, i8, i8)
def coordinate(S, store, task_row, operation):
    """Start a read or a write of a task's key at the server that runs the task."""
    task, level = S.task[task_row], store.operation[operation]
    server = store.first_coordinator + task.instance - tables.servers(store)[store.first_coordinator].instance
    key = _key_in_table(task.key, table_of(S, task_row))
    partition = int(uniform(task.key, 0) * store.partitions)
    r = open_request(S, store, server, operation, row_of(S, store, key, partition), step_random_key(S, task_row))
    request, live = tables.requests(store)[r], rank_replicas(store, server, partition, level.max_distance)
    request.task, request.generation, request.needed = task_row, task.generation, level.needed
    if S.links_unit:
        describe_value(S, request, task_row)
    has_token = take_token(S, store, partition, operation)
    if not has_token or live < level.needed:
        respond(S, store, r, tables.UNAVAILABLE if has_token else tables.THROTTLED)
        close_request(store, r)
    elif operation == tables.READ:
        start_read(S, store, r, live)
    else:
        start_write(S, store, r)


@kernel(b1, tables.MESSAGE, i8, inline=True)
def has_responded(message, phase):
    return message.phase == phase and message.is_answered != 0 and message.version != NONE


@kernel(void, STATE, STORE, i8, inline=True)
def compare_versions(S, store, r):
    """End a round of reads. If the versions differ, digests need a second round, and whole values a repair."""
    request, messages = tables.requests(store)[r], tables.messages(store)
    phase, m, differ = request.phase, request.messages, False
    while m != NONE:
        differ |= has_responded(messages[m], phase) and messages[m].version < request.version
        m = messages[m].sibling
    reads_again = phase == tables.FIRST_READ and store.reads_digests != 0
    if not differ or not (reads_again or store.repairs):
        respond(S, store, r, tables.SUCCEEDED)
        return
    request.phase, m = tables.SECOND_READ if reads_again else tables.WRITING, request.messages
    while m != NONE:
        if has_responded(messages[m], phase) and (reads_again or messages[m].version < request.version):
            request.needed += 1
            ask_replica(S, store, r, messages[m].position)
        m = messages[m].sibling


@kernel(void, STATE, STORE, i8, i8, inline=True)
def count_response(S, store, r, version):
    """Count a response towards the consistency level, and end the phase if that is met."""
    request = tables.requests(store)[r]
    request.needed -= 1
    if request.phase == tables.WRITING:
        if request.needed == 0:
            respond(S, store, r, tables.SUCCEEDED)
        return
    request.version = max(request.version, version)
    if request.needed == 0:
        if request.phase == tables.FIRST_READ:
            server = tables.servers(store)[request.coordinator]
            server.latencies_s[server.reads % tables.LATENCY_SAMPLES] = S.now - request.begun_s
            server.reads += 1
        compare_versions(S, store, r)


@kernel(void, STATE, STORE, i8, i8, inline=True)
def handle_result(S, store, m, version):
    """Handle the version with which a replica has responded, or -1 for its failure or timeout."""
    message = tables.messages(store)[m]
    r, request = message.request, tables.requests(store)[message.request]
    message.is_answered = 1
    request.unanswered -= 1
    if message.phase == tables.HINTING:
        finish_delivery(S, store, r, version != NONE)
    elif version == NONE:
        if message.phase == tables.WRITING:
            add_hint(S, store, r, message.position)
    elif message.phase == request.phase:
        peer = tables.peers(store)[peer_of(store, r, message.position)]
        if peer.distance <= store.operation[request.operation].max_distance:
            count_response(S, store, r, version)


@kernel(void, STATE, STORE, i8, inline=True)
def receive_response(S, store, m):
    r = tables.messages(store)[m].request
    request = tables.requests(store)[r]
    if request.is_pending:
        handle_result(S, store, m, tables.messages(store)[m].version)
        if request.phase == tables.OVER and request.unanswered == 0:
            close_request(store, r)
    release_request(store, r)


@kernel(void, STATE, STORE, i8, i8)
def expire_oldest(S, store, server, operation):
    """Time out the request for which a coordinator's timer was set, if it is still pending."""
    stage, messages = tables.servers(store)[server].stage[operation], tables.messages(store)
    r = stage.pending.head
    if r != NONE and tables.requests(store)[r].expires_s <= stage.timer_s:
        m = tables.requests(store)[r].messages
        while m != NONE:
            if not messages[m].is_answered:
                handle_result(S, store, m, NONE)
            m = messages[m].sibling
        if tables.requests(store)[r].phase != tables.OVER:
            respond(S, store, r, tables.TIMED_OUT)
        close_request(store, r)
    stage.timer_s = 0.0
    set_expiry_timer(S, store, server, operation)
