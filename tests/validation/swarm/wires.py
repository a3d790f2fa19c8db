"""Invariants of packets, connections and pools between any two events, and what may remain when the system is idle."""

from collections import Counter
from collections.abc import Callable, Iterator

from sim.kernel.state.codes import (
    ACKED,
    ARRIVAL,
    CLOSED,
    CLOSING,
    DEPARTURE,
    DIALLING,
    FLYING,
    GONE,
    HOP,
    NONE,
    OPEN,
    OPENING,
    PACKET_PC,
    REPLYING,
    REQUEST,
    RESEND,
    RESETTING,
    RESPONSE,
)
from sim.kernel.state.events import KIND_MASK
from sim.kernel.state.tables import annex
from sim.kernel.transport.listeners import ACCEPTED, DIALLED, SERVED
from tests.validation.swarm.snapshot import Snapshot, chain, doubly_linked

ANSWERS = (RESPONSE, RESETTING)


def used_packets(t: Snapshot) -> list[int]:
    free = set(chain(t.packet.next, t.number("packets.free"), t.packet.count))
    return [row for row in range(t.packet.count) if row not in free]


def used_connections(t: Snapshot) -> list[int]:
    return t.connection.where(lambda row: t.connection.state[row] != CLOSED)


def messages(t: Snapshot) -> Counter[int]:
    """For each task, the messages of it that are under way: packets that end one and have not been delivered."""
    found: Counter[int] = Counter()
    for p in used_packets(t):
        task = t.packet.task[p]
        if task == NONE or not t.used[task] or t.task.generation[task] != t.packet.task_generation[p]:
            continue
        travels = {FLYING: (REQUEST,), REPLYING: ANSWERS}.get(t.task.state[task], ())
        found[task] += t.packet.kind[p] in travels and t.packet.ends[p] == 1 and not t.packet.delivered[p]
    return found


def servers(t: Snapshot) -> set[int]:
    return {t.connection.server[c] for c in range(t.connection.count)}


def errand_rows(t: Snapshot) -> list[int]:
    return [row for host in range(t.instance.count) if t.is_device(host) for row in t.present[host]]


# Rows ----------------------------------------------------------------------------------------------------------------


def rows_of_the_wire(t: Snapshot) -> Iterator[str]:
    """Packets and connections are used or free; each knows how many belong to it."""
    used = used_packets(t)
    if t.number("packets.used") != len(used):
        yield f"packets.used: {t.number('packets.used')}, not in the free list are {len(used)}"
    connections = used_connections(t)
    if t.number("connections.used") != len(connections):
        yield f"connections.used: {t.number('connections.used')}, in use are {len(connections)}"
    free = chain(t.connection.next, t.number("connections.free"), t.connection.count)
    if sorted(free) != t.connection.where(lambda row: t.connection.state[row] == CLOSED):
        yield f"connection free list: holds {sorted(free)}"
    belong = Counter(t.packet.connection[p] for p in used)
    for c in connections:
        if t.connection.packets[c] != belong[c]:
            yield f"connection {c}: has {belong[c]} packets, knows of {t.connection.packets[c]}"
        if t.connection.state[c] == CLOSING and not belong[c]:
            yield f"connection {c}: was left, has no packets, and is not free"
        if t.connection.state[c] == OPENING and not belong[c]:
            yield f"connection {c}: is dialled without a packet"
    for c in set(belong) - {NONE} - set(connections):
        yield f"connection {c}: is free and has {belong[c]} packets"


def drivers_of_packets(t: Snapshot) -> Iterator[str]:
    """Each packet waits for one thing: an event, an errand, a transfer, a session, or its turn."""
    pending: Counter[int] = Counter()
    for rows in (t.heap, t.ready):
        for order, slot, generation in zip(rows.order, rows.slot, rows.generation, strict=True):
            if (
                order & KIND_MASK in (HOP, ACKED, RESEND, DEPARTURE, ARRIVAL)
                and t.packet.generation[slot] == generation
            ):
                pending[slot] += 1
    for row in errand_rows(t):
        p = t.task.carries[row]
        if t.task.pc[row] == PACKET_PC and t.packet.generation[p] == t.task.carries_generation[row]:
            pending[p] += 1
    pending.update(transferred_packets(t))
    in_turn = set(queued(t, "backlog_head"))
    in_turn |= {p for p in queued(t, "first") if t.packet.here[p] and t.packet.known[p]}
    in_turn |= {
        p for host in servers(t) for p in chain(t.packet.next, int(t.state["listener"]["first"][host]), 1 << 20)
    }
    for p in used_packets(t):
        if pending[p] != (p not in in_turn):
            yield f"packet {p}: {pending[p]} things will happen to it, in its turn: {p in in_turn}"


def plans(t: Snapshot) -> Iterator[str]:
    """Connections list their planned messages in order of arrival, and know of a planned handshake."""
    tables = annex(t.state)
    planned = [p for p in used_packets(t) if t.packet.is_planned[p] and t.packet.connection[p] != NONE]
    messages = [p for p in planned if t.packet.kind[p] <= RESPONSE]
    if sorted(queued(t, "first_plan")) != messages:
        yield f"planned are {messages}, and listed {queued(t, 'first_plan')}"
    if t.number("planned_packets") != sum(int(tables["plan"]["pieces"][p]) - 1 for p in messages):
        yield f"planned_packets: {t.number('planned_packets')} for the messages {messages}"
    for p in messages:
        if t.packet.next[p] != NONE and tables["plan"]["arrives"][t.packet.next[p]] < tables["plan"]["arrives"][p]:
            yield f"packet {p}: is overtaken by the next plan of its connection"
    dialling = sorted(t.packet.connection[p] for p in planned if p not in messages)
    if dialling != [c for c in used_connections(t) if t.connection.has_planned_handshake[c]]:
        yield f"connections {dialling} have planned handshakes, and know otherwise"
    for c in set(used_connections(t)) - set(dialling):
        if t.connection.state[c] == OPENING and t.connection.gives_up[c] < float("inf"):
            yield f"connection {c}: its connect timeout has no timer"


def transferred_packets(t: Snapshot) -> list[int]:
    tables = annex(t.state)
    return tables["transfer"]["packet"][tables["transfer_heap"][: t.number("transfers.used")]].tolist()


def outside_the_window(t: Snapshot) -> set[int]:
    """Messages that have left a backlog as transfers, and have not yet returned to it."""
    departing = {
        slot
        for rows in (t.heap, t.ready)
        for order, slot in zip(rows.order, rows.slot, strict=True)
        if order & KIND_MASK == DEPARTURE
    }
    return {p for p in departing | set(transferred_packets(t)) if annex(t.state)["envelope"]["is_stream"][p]}


def shared_resources(t: Snapshot) -> Iterator[str]:
    """The load of each link and interface is the sum of its transfers' rates, and at most its capacity."""
    tables, crossings = annex(t.state), 0
    for row, resource in enumerate(tables["resource"][: t.number("resources.length")]):
        own = chain(tables["crossing"]["next"], int(resource["first"]), t.number("crossings.length"))
        load = float(tables["transfer"]["rate"][tables["crossing"]["transfer"][own]].sum())
        crossings += len(own)
        is_sum = abs(load - resource["load"]) <= 1e-6 * resource["capacity"]
        if len(own) != resource["count"] or not is_sum or load > 1.004 * resource["capacity"]:
            yield f"resource {row}: {len(own)} transfers send {load} B/s, its row is {resource}"
    if crossings != t.number("crossings.used"):
        yield f"crossings.used: {t.number('crossings.used')}, at resources are {crossings}"


def queued(t: Snapshot, head: str) -> list[int]:
    """Packets in one of the lists of all connections' flows."""
    heads = annex(t.state)["connection"]["flow"][head][: t.connection.count]
    return [p for c in used_connections(t) for way in (0, 1) for p in chain(t.packet.next, int(heads[c][way]), 1 << 20)]


def flows(t: Snapshot) -> Iterator[str]:
    """Lists end where they say; what flies is what was sent and is not known to have arrived; windows are obeyed."""
    table = annex(t.state)["connection"]["flow"]
    used = used_packets(t)
    waiting = set(queued(t, "backlog_head")) | outside_the_window(t)
    for c in used_connections(t):
        for way in (0, 1):
            flow = table[c][way]
            for first, last in (("first", "last"), ("backlog_head", "backlog_tail")):
                rows = chain(t.packet.next, int(flow[first]), t.packet.count)
                if rows and int(flow[last]) != rows[-1]:  # an empty list has no end
                    yield f"connection {c}: {first} leads to {rows}, {last} says {int(flow[last])}"
                if any(t.packet.connection[p] != c for p in rows):
                    yield f"connection {c}: {first} leads to packets of others"
            if t.connection.streams[c] == 0 or is_lost(t, c):  # one of its ends may be dead
                continue
            sent = [
                p
                for p in used
                if t.packet.connection[p] == c
                and p not in waiting
                and t.packet.kind[p] == (REQUEST, RESPONSE)[way]
                and not t.packet.known[p]
            ]
            if float(flow["flight"]) != sum(t.packet.bytes[p] for p in sent):
                yield f"connection {c}: {sum(t.packet.bytes[p] for p in sent)} bytes fly, it knows {flow['flight']}"
            if float(flow["window"]) < 1.0:
                yield f"connection {c}: a window of {flow['window']} segments"


def is_lost(t: Snapshot, c: int) -> bool:
    """Has the process at its far end died since it was dialled?"""
    server = t.connection.server[c]
    return bool(
        t.instance.deaths[server] != t.connection.server_deaths[c]
        or t.instance.silent_deaths[server] != t.connection.server_silent[c]
    )


# Connections ---------------------------------------------------------------------------------------------------------


def streams(t: Snapshot) -> Iterator[str]:
    """Attempts that are bound to a connection are in its list, as many as it may carry."""
    bound: dict[int, list[int]] = {}
    for row in t.task.where(lambda row: t.is_root(row) and t.used[row] and t.task.call[row] != NONE and t.is_wired):
        if t.task.connection[row] >= 0:
            bound.setdefault(t.task.connection[row], []).append(row)
    for c in used_connections(t):
        if t.connection.state[c] == OPENING:
            continue
        rows = chain(t.task.stream_next, t.connection.first_stream[c], t.task.count)
        before = [NONE, *rows]
        if any(t.task.stream_previous[row] != before[n] for n, row in enumerate(rows)):
            yield f"connection {c}: back links of its streams"
        if sorted(rows) != bound.get(c, []) or t.connection.streams[c] != len(rows):
            yield f"connection {c}: lists {sorted(rows)}, bound are {bound.get(c, [])}, says {t.connection.streams[c]}"
        if any(t.task.instance[row] != t.connection.server[c] for row in rows):
            yield f"connection {c}: carries requests for another server"
        if len(rows) > t.state["transport"][t.connection.transport[c]]["streams"]:
            yield f"connection {c}: carries {len(rows)} requests"
    for c in bound.keys() - set(used_connections(t)):
        yield f"connection {c}: is free, and tasks {bound[c]} are bound to it"


def is_replaced(t: Snapshot, c: int) -> bool:
    return bool(t.connection.retired[c] and t.state["transport"][t.connection.transport[c]]["streams"] > 1)


def doors(t: Snapshot) -> Iterator[str]:
    """Servers count the connections that they have, and keep their bounds. Nobody waits for a session that is free."""
    for host in servers(t):
        door = t.state["listener"][host]
        mine = [c for c in range(t.connection.count) if t.connection.server[c] == host and t.connection.slot_state[c]]
        if any(t.connection.state[c] in (CLOSING, CLOSED) for c in mine):
            yield f"instance {host}: counts a connection that is closed"
        found = [sum(t.connection.slot_state[c] >= seat for c in mine) for seat in (DIALLED, ACCEPTED, SERVED)]
        if found != [t.instance.connections[host], door["accepted"], door["sessions"]]:
            yield f"instance {host}: has {found} connections, knows of others"
        if 0 < door["most_accepted"] < door["accepted"] or 0 < door["most_sessions"] < door["sessions"]:
            yield f"instance {host}: has {found} connections, which is too many"
        if door["first"] != NONE and not 0 < door["most_sessions"] == door["sessions"]:
            yield f"instance {host}: connections wait, and a session is free"


def pools(t: Snapshot) -> Iterator[str]:
    """Counts of a pool are those of its rows; who waits has a reason to hope."""
    waiting: list[int] = []
    severed = t.task.where(lambda row: t.used[row] and t.task.call[row] != NONE and t.task.connection[row] == GONE)
    """Their callers, who are paused perhaps, are still to learn it, and then let the others dial."""
    unused = [c for c in used_connections(t) if t.connection.listed[c] and t.connection.streams[c] == 0]
    idle = Counter(t.pool.keeper[t.connection.pool[c]] for c in unused)
    for pool in range(t.pool.count):
        mine = [
            c
            for c in used_connections(t)
            if t.connection.pool[c] == pool and t.connection.client_deaths[c] == t.pool.client_deaths[pool]
        ]
        opening = [c for c in mine if t.connection.state[c] == OPENING]
        live = [c for c in mine if t.connection.state[c] in (OPENING, OPEN) and not is_replaced(t, c)]
        listed = chain(t.connection.next, t.pool.first[pool], t.connection.count)
        yield from doubly_linked(f"pool {pool}", listed, t.connection.previous, t.pool.last[pool])
        rows = chain(t.task.next, t.pool.waiting_head[pool], t.task.count)
        yield from doubly_linked(f"those who wait for {pool}", rows, t.task.previous, t.pool.waiting_tail[pool])
        waiting += rows
        with_room = [c for c in live if c not in opening and t.connection.listed[c]]
        if sorted(listed) != with_room:
            yield f"pool {pool}: lists {sorted(listed)}, with room are {with_room}"
        told = {
            "open": len(live),
            "dialling": len(opening),
            "idle": idle[pool],
            "waiting": len(rows),
        }
        for field, count in told.items():
            if getattr(t.pool, field)[pool] != count:
                yield f"pool {pool}: {field} says {getattr(t.pool, field)[pool]}, there are {count}"
        told_soon = {t.task.client_instance[row] for row in severed} & {t.task.client_instance[row] for row in rows}
        if rows and not live and not told_soon:
            yield f"pool {pool}: {len(rows)} wait, and there is no connection, nor is one dialled"
        if rows and listed:
            yield f"pool {pool}: {len(rows)} wait, and {listed} have room"
        for c in live:
            rules = t.state["transport"][t.connection.transport[c]]
            if 0 <= rules["most_open"] < len(live) or rules["most_idle"] < told["idle"]:
                yield f"pool {pool}: {len(live)} connections, {told['idle']} of them idle"
            full = t.connection.streams[c] >= rules["streams"] or t.connection.retired[c] > 0
            if c not in opening and full == bool(t.connection.listed[c]):
                yield f"connection {c}: {t.connection.streams[c]} streams, listed: {t.connection.listed[c]}"
    if sorted(waiting) != t.task.where(lambda row: t.used[row] and t.task.state[row] == DIALLING):
        yield f"pools: {sorted(waiting)} wait in them, in that state are others"


CHECKS: tuple[Callable[[Snapshot], Iterator[str]], ...] = (
    rows_of_the_wire,
    drivers_of_packets,
    plans,
    shared_resources,
    flows,
    streams,
    doors,
    pools,
)


def not_at_rest(t: Snapshot) -> Iterator[str]:
    """With nothing to come, no message is under way, and connections are idle."""
    if t.number("packets.used"):
        yield f"{t.number('packets.used')} packets are left"
    for c in used_connections(t):
        if t.connection.state[c] != OPEN or (t.connection.streams[c] == 0 and not t.connection.listed[c]):
            yield f"connection {c}: in state {t.connection.state[c]} with {t.connection.streams[c]} streams"
