"""The kernel's whole state: a nested record of tables at fixed capacities, and its annex.

Each field is declared once, here or in one of the `*tables.py` modules, with unit and meaning. Row numbers refer to
rows of the table named; -1 is none. Untouched pages cost nothing: the record takes much address
space and little memory (docs/reference/performance.md).
Tables that would overflow stop the kernel before the event that needs the room (status FULL), never in its middle.
"""

import mmap
from functools import cache
from typing import Any

import numpy as np

from sim.core.compiled import hints, wasm
from sim.core.compiled.addresses import make_adjacent_record_accessor
from sim.core.compiled.row_types import record_type, row
from sim.core.distributions import DISTRIBUTION
from sim.core.memory import reserve_zeroed
from sim.kernel.state import link_tables
from sim.kernel.state.calendar_tables import CALENDAR, CALENDAR_TABLES
from sim.kernel.state.client_tables import CLIENT_CLASS, MAX_TENANTS, SESSION, SLOTS, TENANT, UPSTREAM
from sim.kernel.state.codes import PENDING
from sim.kernel.state.common_path import INLINED_CALLS, USUAL_IN_STATE, USUAL_IN_TABLES
from sim.kernel.state.effect_tables import BLOCK, EFFECT_TOTALS, EFFECTS, MAX_EFFECTS
from sim.kernel.state.flow_tables import COLLECTOR, DELIVERY_CALL, FLOW, JOB, REPEAT, REQUEST_START
from sim.kernel.state.log_tables import EPOCH, GROUP, PEER, PEER_MESSAGE, PROPOSAL, REPLICA
from sim.kernel.state.metric_tables import RECORD, SIGNAL, STAT
from sim.kernel.state.period_tables import PERIOD_CELL, PERIOD_WAIT, PERIODS
from sim.kernel.state.plan_tables import MAX_PIECES, PIECE, PLAN
from sim.kernel.state.queue_tables import BROKER, CONSUMER, DELIVERY, MESSAGE, ORIGIN, QUEUE
from sim.kernel.state.request_tables import (
    ARMED,
    BRANCH,
    CALL,
    EDGE,
    EVENT,
    HELD,
    NAMED_KEY,
    PAYLOAD,
    PROGRESS,
    RESEND,
    SOURCE,
    STEP,
    TASK,
    TIMER,
    TRIED_SERVER,
    USER,
)
from sim.kernel.state.service_tables import (
    CACHE,
    CELL,
    CHANNEL,
    FILTER,
    FLIGHT,
    GO_CHANNEL,
    INSTANCE,
    LIMIT,
    LISTING,
    NODE,
    POLICY,
    RESPONSE_EXPIRY,
    SCHEDULER,
    SERVICE,
    WAITER,
)
from sim.kernel.state.transport_tables import (
    CONNECTION,
    IMPAIRMENT,
    LINK,
    LISTENER,
    NEIGHBOUR,
    PACKET,
    POOL,
    RESOLVER,
    TIME_WAIT,
    TRANSPORT,
)
from sim.kernel.state.version_tables import STALE_HIT, TASK_VERSIONS, VERSION_ORIGIN, WRITE, WRITE_INDEX

ATTEMPTS, TASKS, NODES, SOURCES = 1 << 17, wasm.table_rows(1 << 20), 1 << 17, 1 << 12
"""Capacities of the kernel's tables for instances, tasks, nodes and traffic classes. ATTEMPTS is also an offset in the
timer heap `armed`: entries from it upwards are call attempts that end at their call's deadline."""

ROWS = row(
    ("length", "i8"),  # rows ever used
    ("used", "i8"),  # now
    ("free", "i8"),  # the first of those that were given back, linked by `next`; -1
)
"""Allocator state of a table whose rows are reused."""

STATE_FIELDS = (
    ("now", "f8"),  # s
    ("sequence", "i8"),
    ("cohort_start", "f8"),  # s
    ("cohort_end", "f8"),  # s
    ("cohort_open", "i8"),  # cohort requests in flight
    ("in_flight", "i8"),  # requests in flight
    ("in_flight_limit", "i8"),
    ("draining", "i8"),  # 1: return DONE once cohort_open is 0
    ("depth_limit", "i8"),
    ("reserve", "i8"),  # rows that one event may need
    ("extra_prefetch", "i8"),  # prefetch of all consumers beyond `reserve`
    ("events", "i8"),  # handled so far
    ("record_share", "f8"),  # 0 none … 1 all
    ("drifts", "i8"),  # 1: some clock drifts
    ("deadlines", "i8"),  # 1: some calls have one
    ("read_timeouts", "i8"),  # 1: some calls have one
    ("ties", "i8"),  # 1: some calls send tied copies
    ("carries_versions", "i8"),  # 1: responses carry versions, because caches may hold the data of a checked store
    ("reshards", "i8"),  # 1: keys have begun to move between shards
    ("effects_unit", "u8"),  # address of `sim.kernel.effects.entry.handle_effect_operation`; 0: there are none
    ("clients_unit", "u8"),  # address of `sim.kernel.clients.entry.handle_client_operation`; 0: not needed
    ("tracer", "u8"),  # address of `sim.kernel.paths.entry.handle_event`; 0: nothing is traced
    ("tracing", "u8"),  # address of the record of traced requests (`sim.kernel.state.traces.TRACE`)
    ("same_node", "i8"),  # distribution of a message within a node; -1: as the zones say
    ("zones", "i8"),
    ("tasks", ROWS),
    ("calls", ROWS),
    ("heap_length", "i8"),
    ("ready_head", "i8"),
    ("ready_length", "i8"),
    ("armed_length", "i8"),
    ("calendar", CALENDAR),
    ("is_observed", "i8"),  # `sim.kernel.state.observations`
    ("observations", "i8"),
    ("cached_lists", "i8"),  # `sim.kernel.rpc.server_lists`
    ("cached_mask", "i8"),
    ("cached_members", "i8"),
    ("paused", "i8"),  # pauses in force
    ("held_length", "i8"),
    ("outbox_length", "i8"),
    ("spool_length", "i8"),
    ("arena_used", "i8"),
    (
        "transport_unit",
        "u8",
    ),  # address of `sim.kernel.transport.entry.handle_transport_operation`; 0: latency-only network
    ("sites", "i8"),
    ("impairments", "i8"),  # rows in use, and below the highest in use
    ("packets", ROWS),
    ("connections", ROWS),
    ("resolvers", "i8"),  # rows in use after the first, which is for clients that do no lookups
    ("nodes", "i8"),  # of the model
    ("node_rows", "i8"),  # used; beyond the model's: of what no service runs on, such as disks
    ("instances", "i8"),  # of the model, then disks and links: what is measured
    ("instance_rows", "i8"),  # used; beyond: neighbours
    ("channel_words", "i8"),  # of the largest balancer image
    ("data_address", "u8"),  # of the array that hooks.distribution_data gives
    ("data_length", "i8"),
    ("bins_address", "u8"),  # of hooks.histogram_bins's
    ("bins_length", "i8"),
    ("pending_next", "i8"),  # rows of `pending` in use
    ("unchecked", "i8"),  # events left until the kernel checks its stop conditions; 0: before the next one
    ("recalled", "i8"),  # 1: Python wants the kernel to come back before the next event
    ("goes_on", "i8"),  # 1: it was interrupted, and the next `advance` continues the previous one
    ("last_event", "i8"),  # number of events at which the present `advance` ends
    ("bad_policy", "i8"),  # row + 1 of a policy that picked an endpoint that does not exist
    ("bad_pick", "i8"),
    (
        "go_channels",
        "u8",
    ),  # address of `sim.kernel.messaging.go_channels.handle_go_channel_operation`; 0: there are none
    ("reports", "u8"),  # address of `sim.kernel.transport.load_reports.handle_load_reports`; 0: no policy asks for any
    ("reported_address", "u8"),  # of hooks.load_report_table's
    ("reported_length", "i8"),
    ("vitals_address", "u8"),  # of hooks.load_stats_table's
    ("vitals_length", "i8"),
    ("peer_messages", ROWS),
    ("proposals", ROWS),
    ("epochs", "i8"),
    ("queues", "u8"),  # address of `sim.kernel.messaging.queues.handle_queue_operation`; 0: there are none
    ("brokers", "i8"),
    ("queue_count", "i8"),
    ("consumers", "i8"),
    ("messages", ROWS),
    ("origins", ROWS),
    ("caches", "i8"),
    ("entries_address", "u8"),  # of hooks.cache_entries's
    ("entries_length", "i8"),
    ("buckets_address", "u8"),  # of hooks.cache_buckets's
    ("buckets_length", "i8"),
    ("lookups_address", "u8"),  # of hash_tables.lookup_tables
    ("lookups_length", "i8"),
    ("lookup_words", "i8"),  # of each of these tables
    ("version_origins", "i8"),  # used rows of version_origin
    ("given_key", "u8"),  # the key of the next call that Python makes,
    ("has_given_key", "i8"),  # if this is 1
    ("given_bytes", "f8"),  # the size of that call's content
    ("given_request", "i8", (3,)),  # 1 + the source, index and measured flag of the next background operation; 0: none
    ("given_item", "i8", (2,)),  # the item of that operation, and the number of the child item that it starts, or 0
    ("answer_counters", "i8"),  # used entries of answer_counts
    ("has_payloads", "i8"),  # 1: calls and tasks carry payloads (`sim.kernel.state.payloads`)
    ("lookup_key", "u8"),  # from which the hashes of all servers come
    (
        "time_series",
        "u8",
    ),  # address of the record of the time series' windows (`sim.kernel.metrics.windows.TIME_SERIES`); 0: there is none
    ("edges", "i8"),
    ("versioned_stores", "i8"),  # stores whose reads are checked (`sim.kernel.rpc.versions`)
    ("client_groups", "i8"),  # for which each of these stores has counters
    ("acknowledged_writes", "i8"),  # of all these stores
    ("key_writes", WRITE_INDEX),
    ("own_writes", WRITE_INDEX),
    ("effect_log_full", "i8"),  # 1: Python must enlarge it before the next event
    ("effects", EFFECTS),
    ("session_count", "i8"),  # users that may have a long-lived connection
    ("tried_servers", ROWS),
    ("jobs_unit", "u8"),  # address of `sim.kernel.messaging.jobs.handle_job_operation`; 0: there are none
    ("batches", "i8"),  # started so far
    ("periods", PERIODS),
    ("request_starts", WRITE_INDEX),
    ("links_unit", "u8"),  # address of `sim.kernel.links.entry.handle_link_operation`; 0: no bandwidth or window
    ("network", link_tables.NETWORK),
    ("path", link_tables.PATH),
    ("resources", ROWS),
    ("transfers", ROWS),
    ("crossings", ROWS),
    ("needs_packets", "i8"),  # 1: no message takes the fast path (`sim.kernel.transport.fast_path`)
    ("planned_packets", "i8"),  # rows that expanding all plans would take
    ("pieces", PIECE, (MAX_PIECES,)),
)

TABLES: dict[str, tuple[Any, Any]] = {
    "task": (TASK, TASKS),
    "call": (CALL, 1 << 20),
    "heap": (EVENT, 1 << 22),
    "ready": (EVENT, 1 << 21),
    "armed": (ARMED, ATTEMPTS + TASKS),
    "user": (USER, 1 << 20),
    "step": (STEP, 1 << 16),
    "branch": (BRANCH, 1 << 16),
    "edge": (EDGE, 1 << 16),
    "timer": (TIMER, 1 << 12),
    "source": (SOURCE, SOURCES),
    "distribution": (DISTRIBUTION, 1 << 16),
    "service": (SERVICE, 1 << 14),
    "instance": (INSTANCE, ATTEMPTS),
    "scheduler": (SCHEDULER, ATTEMPTS),
    "rest": ("f8", TASKS),  # core-s of each task's burst that come after its slice
    "position": (
        "i4",
        ATTEMPTS + TASKS,
    ),  # of each instance, and attempt, in `armed`, or -1 - its calendar entry; -1: none
    "node": (NODE, NODES),
    "channel": (CHANNEL, 1 << 20),
    "listing": (LISTING, 1 << 16),
    "member": ("i4", 3 << 21),  # listings' endpoints, ordinals in the service
    "policy": (POLICY, 1 << 10),
    "filter": (FILTER, 1 << 16),
    "cell": (CELL, 1 << 20),
    "limit": (LIMIT, 1 << 14),
    "cache": (CACHE, 1 << 16),
    "flight": (FLIGHT, 1 << 20),
    "leader": ("i4", 1 << 16),  # first call that leads, by bucket of cache and key; -1
    "latency": ("i4", 1 << 22),  # distribution by zone × zone; -1 none
    "stat": (STAT, 1 << 18),
    "arena": ("i8", 1 << 25),  # balancers' records
    "outbox": (SIGNAL, 1 << 20),
    "spool": (RECORD, 1 << 14),
    "link": (LINK, 1 << 18),
    "impairment": (IMPAIRMENT, 1 << 6),
    "side": ("u1", (1 << 6, NODES + SOURCES)),  # for each impairment and location: 1 affects sending, 2 receiving
    "transport": (TRANSPORT, 1 << 10),
    "pool": (POOL, 1 << 20),
    "packet": (PACKET, 1 << 20),
    "group": (GROUP, 1 << 10),
    "replica": (REPLICA, 1 << 14),
    "peer": (PEER, 1 << 16),
    "peer_message": (PEER_MESSAGE, 1 << 18),
    "epoch": (EPOCH, 1 << 16),
    "broker": (BROKER, 1 << 10),
    "queue": (QUEUE, 1 << 12),
    "consumer": (CONSUMER, 1 << 14),
    "message": (MESSAGE, 1 << 20),
    "origin": (ORIGIN, 1 << 20),
    "bucket": ("i4", 1 << 20),  # origins by a hash of their source and number: row + 1, 0 for none
    "go_channel": (GO_CHANNEL, 1 << 17),
    "listener": (LISTENER, ATTEMPTS),
    "task_versions": (TASK_VERSIONS, TASKS),
    "key_bucket": ("i4", 1 << 20),
    "own_write": (WRITE, 1 << 17),  # the last write of each request
    "own_bucket": ("i4", 1 << 17),
    "read_counts": ("i8", 1 << 20),  # by store, client group and `version_tables.READS` …
}
"""Row type and capacity of each table."""
ANNEXED: dict[str, tuple[Any, Any]] = {
    "pending": ("i8", PENDING),  # histogram bins that are still to be incremented
    "observation": (row(("kind", "i4"), ("row", "i4"), ("value", "i4")), 1 << 16),
    "cached_list": (LISTING, 1 << 15),
    **CALENDAR_TABLES,
    "held": (HELD, 1 << 21),  # events deferred for paused processes, in order
    "route": ("i4", 1 << 24),  # next link by site × site; see `sim.kernel.transport.routes`
    "connection": (CONNECTION, 1 << 20),
    "proposal": (PROPOSAL, 1 << 20),
    "time_wait": (TIME_WAIT, 1 << 20),  # by pool
    "key_write": (WRITE, 1 << 20),  # the last write of each key
    "client_class": (CLIENT_CLASS, SOURCES),
    "session": (SESSION, 1 << 20),  # by user
    "upstream": (UPSTREAM, TASKS),
    "slots": (SLOTS, ATTEMPTS),  # by instance
    "is_carrier": ("u1", 1 << 16),  # by edge; 1: it is a hop of long-lived connections
    "counts_connections": ("u1", 1 << 10),  # by balancing policy; 1: an open connection is an outstanding request
    "response_expiry": (RESPONSE_EXPIRY, TASKS),
    "delivery": (DELIVERY, 1 << 20),  # by message
    "repeat": (REPEAT, 1 << 20),  # by message
    "origin_version": ("i8", 1 << 20),  # by origin: the request's last change of a read model's source; 0: none
    "tenant": (TENANT, MAX_TENANTS),
    "task_payload": (PAYLOAD, TASKS),
    "call_payload": (PAYLOAD, TABLES["call"][1]),
    "edge_sizing": ("i4", TABLES["edge"][1]),  # see `sim.kernel.state.payloads`
    "task_context": ("i4", TASKS),  # see `sim.kernel.effects.log`
    "call_entry": ("i4", TASKS),  # the first log entry of a user's request, by its call
    "effect_bucket": ("i4", 1 << 20),  # newest entry of the effect log, by a hash of its request
    "item_bucket": ("i4", 1 << 20),  # likewise the newest item, by a hash of its identity
    "edge_item": ("i4", 1 << 16),  # the item number of a delivery; for a call of code, 1 if it is an item; 0: none
    "edge_answers": ("i4", 1 << 16),  # offset of the callee's counters in answer_counts; -1: it has no optional step
    "answer_counts": ("i8", 1 << 20),  # by handler, client group and `sim.kernel.metrics.answers.COLUMNS`
    "handler_entry": ("i4", 1 << 18),  # by stat row: program row of an endpoint in its instance's version
    "named_key": (NAMED_KEY, 1 << 12),
    "stale_hit": (STALE_HIT, 1),
    "version_origin": (VERSION_ORIGIN, 32),  # what each bit of a version stands for
    "effect_block": (BLOCK, 1 << 12),
    "effect_totals": (EFFECT_TOTALS, MAX_EFFECTS),
    "edge_effects": ("i8", 1 << 16),  # bit mask of the effects that a request along each edge can have
    "resolver": (RESOLVER, 1 << 18),
    "neighbour": (NEIGHBOUR, NODES + SOURCES),  # by location
    "waiter": (WAITER, 1 << 20),
    "tried_server": (TRIED_SERVER, 1 << 21),
    "flow": (FLOW, TABLES["edge"][1]),
    "delivery_call": (DELIVERY_CALL, TABLES["call"][1]),
    "job": (JOB, TASKS),
    "collector": (COLLECTOR, 1 << 17),
    "period_cell": (PERIOD_CELL, 1 << 18),  # by period and series (`sim.kernel.metrics.periods`)
    "period_bins": ("u4", 1 << 26),
    "period_start": ("f8", 1 << 14),  # s
    "period_flow": (FLOW, 1 << 18),  # by period and `position`: the counters of each flow when the period ended
    "period_wait": (PERIOD_WAIT, 1 << 18),  # likewise
    "flow_edge": ("i4", TABLES["edge"][1]),  # by `position`
    "stat_series": ("i4", TABLES["stat"][1]),  # a series is the sum of this offset of its stat row,
    "source_series": ("i4", SOURCES + 1),  # and of this one, by 1 + its client group
    "request_start": (REQUEST_START, 1 << 19),
    "request_start_bucket": ("i4", 1 << 19),
    "equal_links": ("i4", 1 << 22),
    "path_resource": ("i4", 1 << 13),
    "node_interface": ("i4", NODES),  # 1 + the first of its two resources; 0: none
    "instance_interface": ("i4", ATTEMPTS),
    "resource": (link_tables.RESOURCE, 1 << 18),
    "transfer": (link_tables.TRANSFER, 1 << 17),
    "transfer_heap": ("i4", 1 << 17),
    "demand": ("f8", 1 << 17),  # bytes/s of each transfer of the resource that is being balanced
    "crossing": (link_tables.CROSSING, 1 << 21),
    "usage": (link_tables.USAGE, 1 << 20),
    "usage_bucket": ("i4", 1 << 16),
    "envelope": (link_tables.ENVELOPE, TABLES["packet"][1]),
    "plan": (PLAN, 1 << 17),  # by packet; the packets in later rows do without
    "peer_stream": (link_tables.PEER_STREAM, TABLES["peer"][1]),
    "task_transfer": ("i4", TASKS),  # 1 + the transfer of its request or response; 0: none
    "task_paced": ("f8", TASKS),  # s, when its rate limit has let the packets of its message pass that TCP has sent
    "path_window": (link_tables.PATH_WINDOW, 1 << 18),
    "edge_messages": (link_tables.EDGE_MESSAGES, TABLES["edge"][1]),
    "progress": (PROGRESS, TASKS),
    "body": (link_tables.BODY, 1 << 17),  # row 0 stays empty
    "task_body": ("i4", TASKS),  # the row of its body, unless another task has claimed that since
    "resend": (RESEND, TASKS),
    "disk_job": (link_tables.DISK_JOB, TASKS),
}
"""Tables in a second record directly after the state, because NumPy limits a record to 2 GiB: `annex(S).connection`."""
if wasm.IS_TARGET:
    from sim.kernel.state import wasm_tables

    TABLES, ANNEXED = wasm_tables.shrink(TABLES), wasm_tables.shrink(ANNEXED)
CAPACITY: dict[str, int] = {name: count for name, (_, count) in (TABLES | ANNEXED).items()}

PAGE, CACHE_LINE = 4096, 64
"""Period of the set mapping of a processor's L1 cache, and the size of a cache line, in bytes."""


def staggered_layout(scalars: Any, tables: Any, first: int = 1) -> np.dtype[Any]:
    """Return the record type of the scalars and tables, with each table offset by five more cache sets than the last.

    Table sizes are powers of two. Without the offsets, the first rows of all tables would map to one cache set of about
    twelve lines and evict each other.
    """
    head = np.dtype(list(scalars), align=True)
    fields = {name: field[:2] for name, field in dict(head.fields or {}).items()}
    end = head.itemsize
    for number, (name, (kind, count)) in enumerate(tables.items(), first):
        table = np.dtype((kind, count))
        start = -(-end // PAGE) * PAGE + 5 * CACHE_LINE * number % PAGE
        fields[name] = (table, start)
        end = start + table.itemsize
    formats, offsets = (list(column) for column in zip(*fields.values(), strict=True))
    size = -(-end // PAGE) * PAGE
    record = np.dtype({"names": list(fields), "formats": formats, "offsets": offsets, "itemsize": size}, align=True)
    return record_type(record)


STATE = staggered_layout(STATE_FIELDS, TABLES)
ANNEX = staggered_layout((), ANNEXED, len(TABLES) + 1)
annex = make_adjacent_record_accessor(STATE, ANNEX)
# The arena's words are also accessed as records, so they get no alias class.
hints.disjoint_types += [kind for top in (STATE, ANNEX) for kind in hints.nested_types(top) if kind != STATE["arena"]]
hints.inlined_calls |= INLINED_CALLS
hints.usual_values += [(STATE, USUAL_IN_STATE), *((TABLES[name][0], usual) for name, usual in USUAL_IN_TABLES.items())]


SMALL_PAGE_BYTES = 2 << 20
"""Number of bytes at the start of each table that use normal pages instead of huge pages."""


def _allocate_state() -> np.ndarray:
    """Allocate zeroed memory for the kernel's state and for the tables that are stored after it (its annex).

    Linux zeroes memory page by page as it is first touched, and NumPy asks for pages of 2 MB. A small run touches the
    first rows of forty tables, and would spend most of its time on zeros. A large run needs the 2 MB pages: with small
    ones it waits for the processor's page tables. So the start of each table has small pages, and the rest large ones.
    """
    size = STATE.itemsize + ANNEX.itemsize
    if wasm.IN_BROWSER:
        return np.frombuffer(wasm_tables.allocate(STATE, ANNEX), STATE, 1)
    return np.frombuffer(reserve_zeroed(size, _huge_page_ranges()), STATE, 1)


@cache
def _huge_page_ranges() -> list[tuple[int, int]]:
    """Return the offset and length, in bytes, of the part of each large table that gets 2 MB pages."""
    tables = [(field[0], field[1]) for field in (STATE.fields or {}).values()]
    tables += [(field[0], STATE.itemsize + field[1]) for field in (ANNEX.fields or {}).values()]
    ranges = []
    for kind, offset in tables:
        start, end = (
            -(-edge // mmap.PAGESIZE) * mmap.PAGESIZE for edge in (offset + SMALL_PAGE_BYTES, offset + kind.itemsize)
        )
        if end - start > SMALL_PAGE_BYTES:
            ranges.append((start, end - start))
    return ranges


def new_state() -> np.record:
    """Return an empty state. Memory pages are allocated on first use."""
    state: np.record = _allocate_state()[0]
    for table in (name for name, kind, *_ in STATE_FIELDS if kind is ROWS):
        state[table]["free"] = -1
    return state
