"""The kernel's whole state: a nested record of tables at fixed capacities, and its annex.

Each field is declared once, here, in `wire_tables.py`, `log_tables.py` or `queue_tables.py`, with unit and meaning. Row
numbers refer to rows of the table named; -1 is none. Untouched pages cost nothing: the record takes much address
space and little memory (docs/reference/performance.md).
Tables that would overflow stop the kernel before the event that needs the room (status FULL), never in its middle.
"""

from __future__ import annotations

import mmap
from typing import Any

import numpy as np

from sim.compiled.addresses import record_behind
from sim.compiled.row_types import keyed_row, record_type, row
from sim.distributions import DISTRIBUTION
from sim.kernel.codes import CAUSES, LOOP_DEPTH, OUTCOMES, PENDING
from sim.kernel.log_tables import EPOCH, GROUP, NOTE, PEER, PROPOSAL, REPLICA
from sim.kernel.queue_tables import BROKER, CONSUMER, MESSAGE, ORIGIN, QUEUE
from sim.kernel.wire_tables import CONNECTION, DOOR, IMPAIRMENT, LINK, PACKET, POOL, RESOLVER, TRANSPORT
from sim.traffic import ARRIVAL

OUTCOME_COUNT = len(OUTCOMES)
ATTEMPTS, TASKS, NODES, SOURCES = 1 << 17, 1 << 20, 1 << 17, 1 << 12
"""How many instances, tasks, nodes and sources there may be. From number ATTEMPTS on, entries of `armed` are tasks:
attempts that end with their call's deadline."""

TASK = row(
    ("generation", "i4"),  # counts the uses of this row: events of an earlier use are stale
    ("state", "i4"),  # codes.FREE …
    ("call", "i4"),  # call whose attempt this is; -1: nobody waits (abandoned), or a branch
    ("edge", "i4"),  # edge of the attempt, kept after abandonment; -1 for a branch and for an errand
    ("instance", "i4"),  # where it runs
    ("client_instance", "i4"),  # who sent it; -1: a source
    ("stat", "i4"),  # server-side stat row (instance × endpoint)
    ("pc", "i4"),  # program row of the step that it runs or waits in
    ("awaits", "i4"),  # call that it waits for; a sender that waits and its work name each other
    ("next", "i4"),  # free list; worker queue; loop queue; siblings in the pairing heap; cancel worklist
    ("previous", "i4"),  # the same, backwards (pairing heap: parent of a first child)
    ("child", "i4"),  # pairing heap: first child
    ("timer_next", "i4"),  # timer list of the attempt
    ("timer_previous", "i4"),
    ("timed", "i4"),  # codes.UNTIMED …
    ("parent", "i4"),  # a branch's parent task; -1: a handler's root, or orphaned
    ("first_branch", "i4"),  # a parent's running branches, linked by sibling_*
    ("sibling_next", "i4"),  # also: the next of the attempts that its call waits for
    ("sibling_previous", "i4"),
    ("resident_next", "i4"),  # tasks and branches at the instance, in order of admission
    ("resident_previous", "i4"),
    ("join_open", "i4"),  # branches of the parallel that it waits in, still running; work whose reply it waits for
    ("join_needed", "i4"),  # successes still needed; work that failed
    ("holds_worker", "i4"),  # of the instance's threads: 1; work in a pipe, or out of it: the pipe's row and one
    ("depth", "i4"),  # 1 for a request's first task
    ("measured", "i4"),  # 1: belongs to the cohort
    ("result", "i4"),  # outcome that travels in its response
    ("operation", "i4"),  # behaviours: number of the operation that this branch carries out
    ("carries", "i4"),  # errands: the task whose errand it is; a link's: the packet; a log's: the replica; work: the
    # task that waits for its reply; -1
    ("carries_generation", "i4"),  # its generation when the errand set out
    ("source", "i4"),  # class of the request
    ("picked", "i4"),  # an attempt's server as its client counts it, by ordinal; a connection may lead it elsewhere
    ("turn", "i4", (LOOP_DEPTH,)),  # turns left of the nested repeats
    ("index", "i8"),  # the request's number in its source
    ("visit", "u8"),  # loop turns taken so far
    ("fresh", "u8"),  # draw key, new for each attempt
    ("kept", "u8"),  # draw key, equal in all attempts
    ("burst_order", "i8"),  # ties in the pairing heap
    ("finish", "f8"),  # virtual time at which its burst ends; before that the burst's work, core-s
    ("arrived", "f8"),  # s, at the instance
    ("sent", "f8"),  # s, when the attempt left
    ("deadline", "f8"),  # s, of the attempt
    ("expiry", "i8"),  # order word of the deadline, as it was set
    ("due", "f8"),  # s, deadline of the call that it works for; inf: none
    ("connection", "i4"),  # that an attempt is bound to; -1
    ("stream_next", "i4"),  # attempts bound to one connection
    ("stream_previous", "i4"),
    ("recalled", "i4"),  # its cancel message came before its request did
    ("tied", "i4"),  # `sim.kernel.ties.UNTOLD` …, of attempts whose edge ties them
    ("found", "i4"),  # 1: the shared cache that it asked last had the answer
)

CALL = row(
    ("generation", "i4"),  # counts the plans for a next attempt, in all uses of this row: older RETRY events are stale
    ("task", "i4"),  # who waits; -1: the source, or the control plane
    ("client", "i4"),  # instance that sends it; -1: a source
    ("ticket", "i4"),  # number by which the control plane waits for it; -1
    ("first_attempt", "i4"),  # task row of the oldest attempt that it waits for, linked by sibling_next; -1
    ("edge", "i4"),
    ("channel", "i4"),  # the client's balancer state towards the callee
    ("endpoint", "i4"),  # instance asked last, or that answered, by ordinal in the service
    ("attempt", "i4"),  # attempts started
    ("source", "i4"),
    ("user", "i4"),  # closed traffic: whose request; -1
    ("measured", "i4"),
    ("depth", "i4"),  # of the tasks that it makes
    ("next", "i4"),  # free list
    ("retrying", "i2"),  # 1: its next attempt is planned, or under way
    ("copies", "i2"),  # 1: its next attempt is a copy, if its filters allow that when it is due
    ("held", "i4"),  # times that its next attempt has looked in vain for the service's first instance
    ("index", "i8"),
    ("fresh", "u8"),
    ("kept", "u8"),
    ("tried", "u8"),  # a bit for each server that its retries avoid (those 64 apart share one)
    ("started", "f8"),  # s; a request's intended time
    ("due", "f8"),  # s, its deadline, or that of the call on whose behalf it is made; inf: none
)

EVENT = keyed_row(("slot", "i4"), ("generation", "i4"))

INSTANCE = row(
    ("service", "i4"),  # -1: no process of the model, but a disk, or a neighbour that only asks for cores
    ("node", "i4"),
    ("node_next", "i4"),  # next instance on the node
    ("model", "i4"),  # codes.THREADS …
    ("workers", "i4"),
    ("queue_bound", "i4"),  # waiting requests at most; -1: unbounded
    ("down", "i4"),  # crash faults in force on the process
    ("closed", "i4"),  # 1: it refuses new requests, and finishes those that it has
    ("zone", "i4"),
    ("channels", "i4"),  # first channel row as a client
    ("cells", "i4"),  # first cell row as a client
    ("limit", "i4"),  # ordinal among its cells of that for its first limit; -1: it has none
    ("ranked", "i4"),  # 1: its queue is a pairing heap by rank, whose root is the head; 2: those of higher rank
    # interrupt others
    ("stats", "i4"),  # stat row of its service's first endpoint
    ("top", "i4"),  # pairing heap of running bursts
    ("running", "i4"),  # bursts in it
    ("seats", "i4"),  # bursts that may run at once; 0: all
    ("scheduled", "i4"),  # 1: it has a quota or a slice
    ("first_resident", "i4"),  # tasks and branches present, in order of admission
    ("last_resident", "i4"),
    ("queue_head", "i4"),
    ("queue_tail", "i4"),
    ("queue_length", "i4"),
    ("loop_head", "i4"),  # bursts that wait for an event loop whose queue holds requests
    ("loop_tail", "i4"),
    ("held_back", "i4"),  # requests that a limit lets wait before it takes them, and these bursts
    ("busy_workers", "i4"),
    ("in_system", "i4"),  # tasks present
    ("weighed", "i4"),  # 1: its memory or its node's is limited
    ("cores", "f8"),  # cap now: 0 while it is paused or throttled
    ("share", "f8"),  # cores that it has now
    ("rate", "f8"),  # core-s per s of each running burst
    ("clock", "f8"),  # virtual time: core-s that each burst running since 0 would have got
    ("settled", "f8"),  # s, when clock and areas were brought up to date
    ("in_system_area", "f8"),  # task-s
    ("queue_area", "f8"),  # task-s
    ("busy_area", "f8"),  # core-s given
    ("own_cores", "f8"),  # what it may use in the long run
    ("weight", "f8"),  # on a node that is full
    ("speed", "f8"),  # core-s per s of a core that it has: its node's speed times its own
    ("own_speed", "f8"),
    ("cold_speed", "f8"),  # upper bound of its own speed while `cold_requests` is above 0
    ("cold_requests", "i8"),  # requests that it still has to serve until it is warm
    ("pace", "f8"),  # 1; less while a fault slows the process in all that it does
    ("slowdown", "i8"),  # place in the data of how many times as long work takes with 0, 1, 2 … tasks present
    ("slowest", "i4"),  # tasks from which on that stays as it is; 0: there is no slowdown
    ("drift", "i4"),  # number of its clock's drift among the model's; 0: none
    ("stretch", "f8"),  # s that a second of its clock takes
    ("memory_limit", "f8"),  # bytes; inf
    ("memory_base", "f8"),  # bytes of the process when it has nothing to do
    ("memory_task", "f8"),  # bytes that each task present holds
    ("memory_filled", "f8"),  # bytes that something else in the process holds
    ("paused", "i4"),  # pauses in force on the process
    ("deaths", "i4"),  # of the process while its host lived, so far
    ("silent_deaths", "i4"),  # with its host
    ("pipes", "i4"),  # first pipe row
    ("connections", "i4"),  # of all clients to it, with those that are being dialled
)

TURNS = row(
    ("slice", "f8"),  # s that a burst runs at one time; 0: to its end
    ("tick", "f8"),  # s between the timer ticks at which slices end; 0: they end exactly
    ("tick_phase", "f8"),  # share of a tick by which the last slice was longer
    ("width", "f8"),  # cores that it uses at one time while it has quota
    ("quota", "f8"),  # core-s in each period; 0: no limit
    ("period", "f8"),  # s
    ("period_end", "f8"),  # s, of the period of `charged`
    ("used", "f8"),  # core-s of that period
    ("charged", "f8"),  # s, up to when they are counted
    ("share", "f8"),  # cores that it has had since
    ("free_at", "f8"),  # s, the end of the period in which the quota is used up, or will be
    ("throttled_area", "f8"),  # s, up to `free_at`
    ("throttled", "i4"),
    ("is_due", "i4"),  # 1: its entry in `armed` is not the end of a burst, but of its quota or of its throttling
)
"""Of an instance that is `scheduled`."""

NODE = row(
    ("first_instance", "i4"),
    ("down", "i4"),  # crash faults in force
    ("paused", "i4"),  # pauses in force
    ("zone", "i4"),
    ("tight", "i4"),  # 1: its instances ask for more than its cores
    ("cores", "f8"),
    ("speed", "f8"),
    ("demand", "f8"),  # cores that its instances ask for
    ("disk", "i4"),  # instance row of its disk; -1
    ("disk_access", "i4"),  # distribution of an access; -1: takes no time
    ("disk_fsync", "i4"),  # distribution of a flush
    ("disk_byte", "f8"),  # s per byte
    ("memory", "f8"),  # bytes; inf
    ("memory_filled", "f8"),  # bytes that no instance holds
)

ARMED = keyed_row(("instance", "i4"))

HELD = row(("kind", "i4"), ("slot", "i4"), ("generation", "i4"))

STEP = row(
    ("kind", "i4"),  # CODE of the step's file
    ("a", "i4"),  # a–d: as the step's file says
    ("b", "i4"),
    ("c", "i4"),
    ("d", "i4"),
    ("optional", "i4"),
    ("kept", "i4"),  # 1: draws with the request's key (draw: request)
    ("distribution", "i4"),
    ("salt", "u8"),
    ("x", "f8"),
    ("hook", "u8"),  # address of a registered step's function
)

BRANCH = row(("pc", "i4"), ("cumulative", "f8"))

EDGE = row(
    ("service", "i4"),  # callee
    ("endpoint", "i4"),  # callee's endpoint, ordinal in the service
    ("entry", "i4"),  # program row of that endpoint
    ("new_entry", "i4"),  # the same in the new version
    ("channel", "i4"),  # ordinal among the client's channels
    ("timer", "i4"),  # timer list, of clients whose clock drifts so many further; -1: no timeout
    ("stat", "i4"),
    ("other_bins", "i4"),  # histogram row for ok requests outside the cohort (roots only); -1
    ("filters", "i4"),  # first row in filter, outermost first
    ("filter_count", "i4"),
    ("line", "i4"),  # ordinal among the client's cells of that which has the line of its waiting calls; -1: none wait
    ("hooks", "i4"),  # kinds of hooks that its filters have: bits of `sim.kernel.filters`
    ("cache", "i4"),  # first row of its clients' caches, one for each instance of the caller; -1: none
    ("mirror", "i4"),  # edge along which copies of its calls go; -1: none do
    ("mirror_share", "f8"),  # of the calls that are copied
    ("by_connection", "i4"),  # 1: a server is picked for each connection, not for each attempt
    ("way", "i4"),  # codes.BY_NETWORK …
    ("recalls", "i4"),  # 1: a cancel message follows an attempt that has timed out
    ("about", "i4"),  # calls to a shared cache: the edge whose answers they ask for or keep; -1: none
    ("asks", "i4"),  # 1: they ask
    ("ttl", "f8"),  # s; for how long they keep one
    ("request_bytes", "f8"),
    ("response_bytes", "f8"),
    ("timeout", "f8"),  # s
    ("deadline", "f8"),  # s, of calls; inf: none
    ("slo", "f8"),  # s; latency up to which an ok request is good
    ("started", "i8"),  # attempts
    ("attempt", "i8", (OUTCOME_COUNT,)),  # attempts ended, by outcome
    ("hits", "i8"),  # calls of the cohort that the client's cache answered
    ("joined", "i8"),  # and those that waited for another call's answer
    ("cause", "i8", (len(CAUSES),)),  # attempts that failed because of their connection, by `codes.CAUSES`
)

TIMER = row(("head", "i4"), ("tail", "i4"), ("armed", "i4"))

SOURCE = row(
    ("zone", "i4"),  # -1: at the door
    ("channels", "i4"),
    ("cells", "i4"),
    ("targets", "i4"),  # first row in branch (pc = edge)
    ("target_count", "i4"),
    ("scripted", "i4"),  # trace with endpoints: where in the data each request's target number stands; -1
    ("users", "i4"),  # closed: number of users; 0: open
    ("first_user", "i4"),
    ("key", "u8"),
    ("key_start", "i8"),  # of what its requests are about: first number in the data
    ("key_count", "i8"),  # 0: each request has a key of its own; -1: as recorded, one a request; else the ranges
    ("key_stay", "i8"),  # requests after which all keys move on; 0: never
    ("key_step", "i8"),  # by so many
    ("key_space", "i8"),  # of so many, round and round
    ("sizes", "i8"),  # of the answers that its requests ask for: first number in the data; -1: as the endpoint says
    ("priority_start", "i8"),  # of its requests' priorities: first number in the data
    ("priority_count", "i8"),  # 0: all have priority 0
    ("labels", "i8"),  # a bit for each
    ("issued", "i8"),  # requests so far
    ("done", "i4"),  # stat row that counts its requests once all that they caused is done
    ("crowds", "i4"),  # groups of its clients who know the same; each has a row, the first this one
    ("other_crowds", "i4"),  # row of the second
    ("crowd_start", "i8"),  # of the shares of clients up to each crowd: first number in the data
    ("arrival", ARRIVAL),
)

USER = row(("source", "i4"), ("cycle", "i4"))

SERVICE = row(
    ("unresolved", "i4"),  # faults in force that let nobody find out its address
    ("first_instance", "i4"),
    ("instance_count", "i4"),
    ("channel_count", "i4"),  # channels of each of its instances as a client
    ("cell_count", "i4"),  # cells likewise
    ("group", "i4"),  # row, where its instances are the members of one; -1
    ("first_new", "i4"),  # ordinal of its first instance that runs a new version; instance_count: none does
    ("canary_end", "i4"),  # ordinal after its last canary; canaries are the first of the new version
    ("canary_labels", "i8"),  # requests with one of these labels go to the canaries
    ("canary_share", "f8"),  # of the other requests that go there too
    ("cache", "i4"),  # first row of what its instances keep for others, if they are a shared cache
    ("pipe_count", "i4"),  # of each of its instances
    ("limits", "i4"),  # first row in limit, in the order in which they are asked
    ("limit_count", "i4"),
    ("hearers", "i4"),  # arena word of the channels that want to hear of its idle instances, each with its client
    ("hearer_count", "i4"),
    ("holds_for", "f8"),  # s that an attempt may wait while its client knows no instance; 0: it ends at once
    ("held_area", "f8"),  # attempt-s of such waits
)

PIPE = row(  # a channel of Go's (`channels` in a scenario) in one instance
    ("workers", "i4"),  # instance row by which the workers that range over it are measured
    ("first", "i4"),  # the first of all pipes over which they range
    ("count", "i4"),
    ("entry", "i4"),  # program row of what they do
    ("buffer", "i4"),
    ("length", "i4"),  # work in it, that of waiting senders behind the buffer
    ("head", "i4"),
    ("tail", "i4"),
    ("parked", "i4"),  # the first that is not in the buffer, and whose sender waits; -1
)

CHANNEL = row(
    ("policy", "i4"),
    ("service", "i4"),
    ("listing", "i4"),  # its client's view of the service
    ("listed", "i4"),  # the same with those that the client's own health checks found dead
    ("client", "i4"),  # arena word of the policy's client record; 0: not allocated yet
    ("servers", "i4"),  # arena word of its server records
    ("template", "i4"),  # arena word of the initial image of both
    ("client_words", "i4"),
    ("words", "i4"),  # of the image
    ("transport", "i4"),
    ("pools", "i4"),  # first pool row; one a server
    ("active", "i4"),  # attempts whose answer the client waits for
    ("retrying", "i4"),  # retries: those that wait for their back-off, and those under way
)

POLICY = row(
    *((hook, "u8") for hook in ("pick", "on_send", "on_response", "on_view_change", "probe", "on_report", "on_idle")),
    ("fill", "u8"),
)

FILTER = row(
    *(
        (hook, "u8")
        for hook in ("admit", "candidates", "admit_to", "next_attempt", "may_copy", "on_send", "on_response")
    ),
    ("cell", "i4"),  # ordinal among the client's cells
)

LIMIT = row(("hook", "u8", (6,)))  # codes.ON_ARRIVAL …

CELL = row(
    ("client", "i4"),  # arena word of the filter's client record
    ("servers", "i4"),  # of its server records
    ("server_count", "i4"),
    ("template", "i4"),  # of the initial image of both
    ("words", "i4"),  # of the image
    ("first", "i4"),  # calls that wait in line for a filter, linked by `place`; -1
    ("last", "i4"),
    ("waiting", "i4"),  # how many they are
    ("out", "i4"),  # attempts under way of all calls that would wait there
    ("table", "i4"),  # row of the cache in which a filter of the stage `stick` remembers sessions
)

PLACE = row(
    ("before", "i4"),  # call that stands before it; -1
    ("after", "i4"),
    ("server", "i4"),  # the only one that it may go to, by ordinal in its service; -1: any
    ("since", "f8"),  # s, above 0; 0: it stands in no line
)
"""A call's place in a line at its client; its row is the call's."""

CACHE = row(
    ("client", "i4"),  # instance in whose process it is; -1: a source
    ("first", "i4"),  # its first entry and its first bucket
    ("buckets", "i4"),
    ("touched", "i4"),  # entries that were ever used
    ("free", "i4"),  # the first of those that were given up, linked by `next`; 0: none, so everywhere here
    ("newest", "i4"),  # the ends of the list of its entries
    ("oldest", "i4"),
    ("hand", "i4"),  # entry at which the next eviction begins to look; 0: the oldest
    ("weighs", "i4"),  # 1: its limit is in bytes; 0: in entries
    ("limit", "f8"),
    ("held", "f8"),
    ("ttl", "f8"),  # s; inf
    ("on_hit", "u8"),  # its policy's hooks
    ("evict", "u8"),
)

ENTRY = row(
    ("key", "u8"),
    ("expires", "f8"),  # s
    ("size", "f8"),  # bytes, or 1
    ("newer", "i4"),
    ("older", "i4"),
    ("next", "i4"),  # of the same bucket
    ("visited", "i4"),  # 1: hit since the policy looked at it last
)

FLIGHT = row(
    ("role", "i4"),  # `sim.kernel.caches.ALONE` …
    ("cache", "i4"),
    ("key", "u8"),
    ("next", "i4"),  # call that leads too, for a key of the same bucket; -1
    ("before", "i4"),  # ring of a leading call and those that wait for its answer, in their order
    ("after", "i4"),
    ("outcome", "i4"),  # of the call that it waited for
)
"""A call of a client with a cache; its row is the call's."""

LISTING = row(
    ("start", "i4"),
    ("count", "i4"),
    ("mark", "u8"),  # a number for these servers (`sim.kernel.lookups`); 0: nobody has asked for it yet
)

STAT = row(
    ("offered", "i8", (2,)),  # all, and of the cohort; so everywhere here
    ("good", "i8", (2,)),
    ("flow_total", "f8"),  # s, all ok latencies
    ("shift", "f8"),  # first ok latency of the cohort: sums are of differences to it (no cancellation)
    ("total", "f8"),  # s, cohort, ok
    ("square_total", "f8"),  # s²
    ("outcome", "i8", (OUTCOME_COUNT, 2)),
    ("minimum", "f8"),
    ("maximum", "f8"),
)

SIGNAL = row(("kind", "i4"), ("task", "i4"), ("generation", "i4"), ("operation", "i4"), ("outcome", "i4"))

RECORD = row(
    ("index", "i8"),
    ("key", "u8"),
    ("priority", "i8"),
    ("intended_s", "f8"),
    ("latency_s", "f8"),
    ("source", "i4"),
    ("edge", "i4"),
    ("outcome", "i4"),
    ("attempts", "i4"),
    ("instance", "i4"),  # that answered, or that the last attempt was sent to; -1
)

ROWS = row(
    ("length", "i8"),  # rows ever used
    ("used", "i8"),  # now
    ("free", "i8"),  # the first of those that were given back, linked by `next`; -1
)
"""Of a table whose rows come and go."""

REPORT = row(
    ("known", "i4"),  # 1: a server said this; 0: it said nothing, and all else is 0
    ("present", "i4"),  # requests at the server
    ("waiting", "i4"),  # those of them that wait for a worker, or for the event loop
    ("utilization", "f8"),  # busy cores ÷ cores that it may use, over the last window
    ("rate", "f8"),  # requests per second that it answered in that window
    ("errors", "f8"),  # those of them that failed
    ("service_s", "f8"),  # s, moving average of how long requests take once they are served
    ("latency_s", "f8"),  # s, median of recent requests that found about as many others there as there are now; of
    # answers to probes only, else 0
    ("found", "i4"),  # of a task: requests at its server when it came
    ("begun", "f8"),  # s, when a worker took it out of the queue
)
"""What a server says about itself. The row is that of the task whose answer, or of the message, that carries it."""

RANGES, RECENT = 8, 15
"""Of a server's recent latencies: so many for each range of the number of requests that were there before."""

VITALS = row(
    ("deaths", "i4"),  # of the process, when all this began; -1: it has never run
    ("since", "f8"),  # s, start of the present window
    ("busy", "f8"),  # core-s that it had used by then
    ("answered", "i8"),  # requests since then
    ("failed", "i8"),
    ("utilization", "f8"),  # of the last window, as in REPORT; so the next three
    ("rate", "f8"),
    ("errors", "f8"),
    ("service_s", "f8"),
    ("count", "i8", (RANGES,)),  # latencies of each range so far
    ("latency_s", "f8", (RANGES * RECENT,)),
)
"""What an instance knows about itself; its row is the instance's."""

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
    ("events", "i8"),  # handled so far
    ("record_share", "f8"),  # 0 none … 1 all
    ("drifts", "i8"),  # 1: some clock drifts
    ("deadlines", "i8"),  # 1: some calls have one
    ("ties", "i8"),  # 1: some calls send tied copies
    ("tracer", "u8"),  # address of `sim.kernel.traces.take_note`; 0: nothing is traced
    ("tracing", "u8"),  # address of the record of traced requests (`sim.kernel.traces.TRACE`)
    ("same_node", "i8"),  # distribution of a message within a node; -1: as the zones say
    ("zones", "i8"),
    ("tasks", ROWS),
    ("calls", ROWS),
    ("heap_length", "i8"),
    ("ready_head", "i8"),
    ("ready_length", "i8"),
    ("armed_length", "i8"),
    ("paused", "i8"),  # pauses in force
    ("held_length", "i8"),
    ("outbox_length", "i8"),
    ("spool_length", "i8"),
    ("arena_used", "i8"),
    ("wire", "u8"),  # address of `sim.kernel.wire.wire`; 0: messages take their latency and nothing else
    ("sites", "i8"),
    ("impairments", "i8"),  # rows in use, and below the highest in use
    ("packets", ROWS),
    ("connections", ROWS),
    ("resolvers", "i8"),  # rows in use, after the first, which is of those who look nothing up
    ("nodes", "i8"),  # of the model
    ("node_rows", "i8"),  # used; beyond the model's: of what no service runs on, such as disks
    ("instances", "i8"),  # of the model, then disks and links: what is measured
    ("instance_rows", "i8"),  # used; beyond: neighbours
    ("channel_words", "i8"),  # of the largest balancer image
    ("data_address", "u8"),  # of the array that hooks.data_of gives
    ("data_length", "i8"),
    ("bins_address", "u8"),  # of hooks.bins_of's
    ("bins_length", "i8"),
    ("pending", "i8", (PENDING,)),  # bins that are still to be counted
    ("pending_next", "i8"),
    ("unchecked", "i8"),  # events that may pass before the kernel must look around; 0: before the next one
    ("recalled", "i8"),  # 1: Python wants the kernel to come back before the next event
    ("goes_on", "i8"),  # 1: it came back for that, and the next `advance` goes on with the last one
    ("last_event", "i8"),  # number of events at which the present `advance` ends
    ("bad_policy", "i8"),  # row + 1 of a policy that picked an endpoint that does not exist
    ("bad_pick", "i8"),
    ("pipes", "u8"),  # address of `sim.kernel.pipes.pipes`; 0: there are none
    ("reports", "u8"),  # address of `sim.kernel.reports.reports`; 0: no policy asks for any
    ("reported_address", "u8"),  # of hooks.reported_of's
    ("reported_length", "i8"),
    ("vitals_address", "u8"),  # of hooks.vitals_of's
    ("vitals_length", "i8"),
    ("notes", ROWS),
    ("proposals", ROWS),
    ("epochs", "i8"),
    ("queues", "u8"),  # address of `sim.kernel.queues.queues`; 0: there are none
    ("brokers", "i8"),
    ("queue_count", "i8"),
    ("consumers", "i8"),
    ("messages", ROWS),
    ("origins", ROWS),
    ("caches", "i8"),
    ("entries_address", "u8"),  # of hooks.entries_of's
    ("entries_length", "i8"),
    ("buckets_address", "u8"),  # of hooks.buckets_of's
    ("buckets_length", "i8"),
    ("lookups_address", "u8"),  # of lookups.lookups_of's
    ("lookups_length", "i8"),
    ("lookup_words", "i8"),  # of each of these tables
    ("lookup_key", "u8"),  # from which the hashes of all servers come
    ("book", "u8"),  # address of the record of the time series' windows (`sim.kernel.windows.BOOK`); 0: there is none
)

TABLES: dict[str, tuple[Any, Any]] = {
    "task": (TASK, TASKS),
    "call": (CALL, 1 << 20),
    "heap": (EVENT, 1 << 22),
    "ready": (EVENT, 1 << 21),
    "held": (HELD, 1 << 21),  # events that paused processes have still to see, in order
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
    "turns": (TURNS, ATTEMPTS),
    "rest": ("f8", TASKS),  # core-s of each task's burst that come after its slice
    "position": ("i4", ATTEMPTS + TASKS),  # of each instance, and attempt, in `armed`; -1: not armed
    "node": (NODE, NODES),
    "channel": (CHANNEL, 1 << 20),
    "listing": (LISTING, 1 << 16),
    "member": ("i4", 1 << 22),  # listings' endpoints, ordinals in the service
    "policy": (POLICY, 1 << 10),
    "filter": (FILTER, 1 << 16),
    "cell": (CELL, 1 << 20),
    "place": (PLACE, 1 << 20),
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
    "side": ("u1", (1 << 6, NODES + SOURCES)),  # of each place: 1 sends, 2 receives through it
    "transport": (TRANSPORT, 1 << 10),
    "pool": (POOL, 1 << 20),
    "packet": (PACKET, 1 << 20),
    "group": (GROUP, 1 << 10),
    "replica": (REPLICA, 1 << 14),
    "peer": (PEER, 1 << 16),
    "note": (NOTE, 1 << 18),
    "proposal": (PROPOSAL, 1 << 20),
    "epoch": (EPOCH, 1 << 16),
    "broker": (BROKER, 1 << 10),
    "queue": (QUEUE, 1 << 12),
    "consumer": (CONSUMER, 1 << 14),
    "message": (MESSAGE, 1 << 20),
    "origin": (ORIGIN, 1 << 20),
    "bucket": ("i4", 1 << 20),  # origins by a hash of their source and number: row + 1, 0 for none
    "pipe": (PIPE, 1 << 17),
    "door": (DOOR, ATTEMPTS),
    "resolver": (RESOLVER, 1 << 18),
}
"""Of each table the kind of its rows, and how many it has."""
ANNEXED: dict[str, tuple[Any, Any]] = {
    "route": ("i4", 1 << 24),  # next link by site × site; -1: at once, -2: no way
    "connection": (CONNECTION, 1 << 20),
}
"""NumPy allows a record 2 GiB. These tables are in a second one, right behind the state: `annex(S).connection`."""
CAPACITY: dict[str, int] = {name: count for name, (_, count) in (TABLES | ANNEXED).items()}

PAGE, SET = 4096, 64
"""Bytes after which the sets of a processor's first cache come round again, and bytes of a set's line."""


def spread_out(scalars: Any, tables: Any, first: int = 1) -> np.dtype[Any]:
    """The record of the scalars and all tables; each table begins five sets of the cache further than the one before.

    Lengths are powers of two, so without this the first rows of all tables would share one set, which holds about
    twelve lines: they pushed each other out.
    """
    head = np.dtype(list(scalars), align=True)
    places = {name: place[:2] for name, place in dict(head.fields or {}).items()}
    end = head.itemsize
    for number, (name, (kind, count)) in enumerate(tables.items(), first):
        table = np.dtype((kind, count))
        start = -(-end // PAGE) * PAGE + 5 * SET * number % PAGE
        places[name] = (table, start)
        end = start + table.itemsize
    formats, offsets = (list(column) for column in zip(*places.values(), strict=True))
    size = -(-end // PAGE) * PAGE
    record = np.dtype({"names": list(places), "formats": formats, "offsets": offsets, "itemsize": size}, align=True)
    return record_type(record)


STATE = spread_out(STATE_FIELDS, TABLES)
ANNEX = spread_out((), ANNEXED, len(TABLES) + 1)
annex = record_behind(STATE, ANNEX)


SMALL = 2 << 20
"""Bytes at the start of each table that get pages of the ordinary size."""


def _memory() -> np.ndarray:
    """Room for a state and its annex, all zeros.

    Linux zeroes memory page by page as it is first touched, and NumPy asks for pages of 2 MB. A small run touches the
    first rows of forty tables, and would spend most of its time on zeros. A large run needs the 2 MB pages: with small
    ones it waits for the processor's page tables. So the start of each table has small pages, and the rest large ones.
    """
    size = STATE.itemsize + ANNEX.itemsize
    if not hasattr(mmap, "MADV_HUGEPAGE"):
        return np.frombuffer(np.zeros(size, "u1").data, STATE, 1)
    memory = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS)
    memory.madvise(mmap.MADV_NOHUGEPAGE)
    tables = [(field[0], field[1]) for field in (STATE.fields or {}).values()]
    tables += [(field[0], STATE.itemsize + field[1]) for field in (ANNEX.fields or {}).values()]
    for kind, offset in tables:
        start, end = (-(-place // mmap.PAGESIZE) * mmap.PAGESIZE for place in (offset + SMALL, offset + kind.itemsize))
        if end - start > SMALL:
            memory.madvise(mmap.MADV_HUGEPAGE, start, end - start)
    return np.frombuffer(memory, STATE, 1)


def new_state() -> np.record:
    """An empty state; pages are taken as they are touched."""
    state: np.record = _memory()[0]
    for table in ("tasks", "calls", "packets", "connections", "notes", "proposals", "messages", "origins"):
        state[table]["free"] = -1
    return state
