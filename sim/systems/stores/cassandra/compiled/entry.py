"""The entry point of the unit.

To the kernel a store is a replica group with these rules. Its first member stands for the network, and has the address
of the store's tables as its key. The other members are the servers.
"""

from sim.core.compiled.jit import CompilationUnit, i8, kernel, u8, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.observations import STORE_APPLIED, STORE_DELIVERED, observe
from sim.kernel.state.rows import crash_count, is_instance_up
from sim.kernel.state.tables import STATE
from sim.systems.stores.cassandra.compiled import coordinator, hints, replica, requests, rows, tables
from sim.systems.stores.cassandra.compiled.tables import STORE, schedule_event

STARTED, CRASHED, MARK_DOWN, MARK_UP, REHASH, PIN_ROW = range(64, 70)
"""Operations of the control plane."""


@kernel(void, STATE, STORE, i8, inline=True)
def deliver(S, store, m):
    """Hand a message to its process. A replica that is dead, or has crashed since the arrival, refuses it."""
    message = tables.messages(store)[m]
    host = tables.servers(store)[message.server].instance
    observe(S, STORE_DELIVERED, m, store.number)
    if message.is_response:
        coordinator.receive_response(S, store, m)
    elif is_instance_up(S, host) and crash_count(S, host) == message.crashes:
        replica.enqueue(S, store, m)
    else:
        requests.send_response(S, store, m, NONE)


@kernel(void, STATE, STORE, i8, inline=True)
def arrive(S, store, m):
    """Handle a message at the end of its route. It is lost if the machine is down, or if the route is now cut."""
    message = tables.messages(store)[m]
    request = tables.requests(store)[message.request]
    receiver = request.coordinator if message.is_response else message.server
    server = tables.servers(store)[receiver]
    message.crashes = crash_count(S, server.instance)
    if request.expires_s < S.now:
        requests.release_request(store, message.request)
    elif S.node[server.node].down or (S.transport_unit != 0 and requests.message_latency(S, store, m, 0.0) < 0.0):
        requests.handle_loss(S, store, m)
    elif S.paused and is_paused(S, server.instance):
        schedule_event(S, store, S.now, receiver, tables.DELIVERY, m)
    else:
        deliver(S, store, m)


@kernel(void, STATE, STORE, i8, i8, i8, inline=True)
def handle_event(S, store, server, kind, subject):
    if kind == tables.ARRIVAL:
        arrive(S, store, subject)
    elif kind == tables.SPECULATION:
        coordinator.speculate(S, store, subject)
    elif kind == tables.DELIVERY:
        deliver(S, store, subject)
    elif kind == tables.RETRANSMISSION:
        requests.transmit(S, store, subject)
    elif kind == tables.EXPIRY:
        coordinator.expire_oldest(S, store, server, subject)
    else:
        hints.retry_delivery(S, store, subject)


@kernel(void, STATE, STORE, i8, inline=True)
def respond_to_coordinator(S, store, task_row):
    m = S.task[task_row].carries
    message = tables.messages(store)[m]
    message.version = replica.finish_work(S, store, m, S.now - S.task[task_row].sent)
    observe(S, STORE_APPLIED, m, store.number)
    if message.server == tables.requests(store)[message.request].coordinator:
        coordinator.receive_response(S, store, m)
    else:
        requests.send_response(S, store, m, message.version)


@kernel(void, STATE, STORE, i8)
def crash(S, store, server):
    """Forget all that a server has in memory. Its data and its hints are on disk."""
    crashed = tables.servers(store)[server]
    crashed.reads, crashed.percentile_due_s = 0, 0.0
    for operation in range(2):
        stage = crashed.stage[operation]
        replica.drop_messages(store, stage.waiting)
        replica.drop_messages(store, stage.running)
        for _ in range(stage.running_count):
            replica.count_work(S, store, operation, codes.CANCELLED, 0.0)
        stage.running_count = 0
        while stage.pending.head != NONE:
            requests.close_request(store, stage.pending.head)
    for other in range(store.data_servers):
        peer = tables.peers(store)[server * store.data_servers + other]
        peer.is_down, peer.unanswered, peer.retry_s = 0, 0, 0.0


@kernel(void, STATE, STORE, i8, i8, i8, u8)
def control(S, store, server, operation, other, key):
    """Apply a control operation. `other` is a server; for PIN_ROW it is the partition of `key`."""
    first_peer = server * store.data_servers
    if operation == REHASH:
        rows.rehash(store)
    elif operation == PIN_ROW:
        store.pinned_row = rows.row_of(S, store, key, other)
        tables.rows(store)[store.pinned_row].references += 1
    elif operation == CRASHED:
        crash(S, store, server)
    elif operation == STARTED:
        for p in range(first_peer, first_peer + store.data_servers):
            hints.schedule_delivery(S, store, p)
    else:
        peer = tables.peers(store)[first_peer + other]
        peer.is_down, peer.down_since_s = operation == MARK_DOWN, S.now
        hints.deliver_batch(S, store, first_peer + other)


RULES = CompilationUnit("cassandra")


@RULES.entry(*HOOK)
def handle_cassandra_operation(address, row, key, value, unused, operation):
    """Handle an event or a control operation of the member in `row`, or a step of the task in `row`."""
    S = state_at(address)
    is_step = operation != codes.TICK and operation < STARTED
    group = S.service[S.instance[S.task[row].instance].service].group if is_step else S.replica[row].group
    store = tables.store_at(S.replica[S.group[group].first].key)
    if operation == codes.TICK:
        handle_event(
            S, store, row - store.first_member, value & ((1 << tables.KIND_BITS) - 1), value >> tables.KIND_BITS
        )
    elif not is_step:
        control(S, store, row - store.first_member, operation, value, key)
    elif operation != NONE:
        coordinator.coordinate(S, store, row, tables.WRITE if operation == codes.PROPOSE else tables.READ)
    else:
        respond_to_coordinator(S, store, row)
    return 0
