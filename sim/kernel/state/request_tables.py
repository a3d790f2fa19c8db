"""Row types of the kernel's tables for requests: tasks, calls, events, handler steps, call edges and traffic
classes."""

from sim.core.compiled.row_types import row, time_ordered_row_type
from sim.core.traffic import ARRIVAL
from sim.kernel.state.codes import CAUSES, LOOP_DEPTH, OUTCOMES

OUTCOME_COUNT = len(OUTCOMES)

TASK = row(
    ("generation", "i4"),  # counts the uses of this row: events of an earlier use are stale
    ("state", "i4"),  # codes.FREE …
    ("call", "i4"),  # call whose attempt this is; -1: nobody waits (abandoned), or a branch
    ("edge", "i4"),  # edge of the attempt, kept after abandonment; -1 for a branch or an I/O job
    ("instance", "i4"),  # where it runs
    ("client_instance", "i4"),  # sending instance; -1: a source
    ("stat", "i4"),  # server-side stat row (instance × endpoint)
    ("pc", "i4"),  # program row of the step that it runs or waits in
    ("path", "i4"),  # the newest node of its critical path (`sim.kernel.paths`); 0: it is not traced
    ("awaits", "i4"),  # call that it waits for; a blocked sender and its work item point at each other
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
    ("join_open", "i4"),  # running branches of its parallel step, or work items whose reply it awaits;
    # I/O job: 1 if more follows its current burst (`disk_job`)
    ("join_needed", "i4"),  # successes still needed; work that failed
    ("holds_worker", "i4"),  # 1: holds one of the instance's threads; Go channel work item: channel row + 1
    ("depth", "i4"),  # 1 for a request's first task
    ("measured", "i4"),  # 1: belongs to the cohort
    ("result", "i4"),  # outcome that travels in its response
    ("operation", "i4"),  # behaviours: number of the operation that this branch carries out
    ("carries", "i4"),  # I/O job: the task, packet or replica that waits for it; work item: the
    # task that waits for its reply; attempt: its call's message; -1
    ("carries_generation", "i4"),  # generation of that row when the I/O job started
    ("source", "i4"),  # class of the request
    ("picked", "i4"),  # an attempt's server as its client counts it, by ordinal; a connection may lead it elsewhere
    ("turn", "i4", (LOOP_DEPTH,)),  # remaining iterations of the nested repeats
    ("index", "i8"),  # the request's number in its source
    ("key", "u8"),  # of the data that it works on; its calls and branches inherit it
    ("visit", "u8"),  # random key component for the loop iterations so far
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
    ("recalled", "i4"),  # 1: its cancel message arrived before its request
    ("lacks_reply", "i2"),  # 1: an optional step has failed (`sim.kernel.metrics.answers`)
    ("tied", "i2"),  # state of a tied copy: `sim.kernel.rpc.tied_requests.UNNOTIFIED` …
    ("found", "i4"),  # result of its last lookup in a shared cache: 0, or codes.FOUND_FRESH …
    # in a scatter or broadcast: the number of branches, and in each of them the ordinal of its callee
)

CALL = row(
    ("generation", "i4"),  # incremented when the next attempt is rescheduled, which makes older RETRY events stale
    ("task", "i4"),  # waiting task; -1: the source, or the control plane
    ("path", "i4"),  # as for a task
    ("client", "i4"),  # instance that sends it; -1: a source
    ("ticket", "i4"),  # number by which the control plane waits for it; -1
    ("message", "i4"),  # number of the data that it carries (`sim.kernel.rpc.messages`); -1: none
    ("pinned", "i4"),  # ordinal of the server of all its attempts; -1: the balancer picks
    ("answerer", "i4"),  # task row of the attempt that ended last
    ("first_attempt", "i4"),  # task row of the oldest attempt that it waits for, linked by sibling_next; -1
    ("edge", "i4"),
    ("channel", "i4"),  # the client's balancer state towards the callee
    ("endpoint", "i4"),  # instance asked last, or that answered, by ordinal in the service
    ("attempt", "i4"),  # attempts started
    ("source", "i4"),
    ("user", "i4"),  # closed-loop traffic: the user who sent it; -1
    ("measured", "i4"),
    ("depth", "i4"),  # of the tasks that it makes
    ("next", "i4"),  # free list
    ("retrying", "i2"),  # 1: its next attempt is planned, or under way
    ("copies", "i2"),  # 1: its next attempt is a copy, if its filters allow that when it is due
    ("held", "i4"),  # number of polls for the service's first instance so far; for a function, 1 + the ordinal of
    # the instance whose start it waits for
    ("retry_after", "i4"),  # s that a server's limit asked it to wait when it refused the latest attempt; 0: none
    ("waits_at", "i4"),  # 1 + the server at which its balancer counts it during a back-off; 0: none
    ("more_tried", "i4"),  # 1 + the first row in `tried_server`, which lists those without a bit in `tried`; 0: none
    ("index", "i8"),
    ("key", "u8"),  # of the data that it is about
    ("fresh", "u8"),
    ("kept", "u8"),
    ("tried", "u8"),  # a bit for each of the first 64 servers that its retries avoid
    ("started", "f8"),  # s; a request's intended time
    ("due", "f8"),  # s, the earliest of its total timeout, its deadline and that of its caller; inf: none
    ("version", "i8"),  # of the data in its response (`sim.kernel.rpc.versions`); 0: none
)

PAYLOAD = row(
    ("message", "i4"),  # whose arguments it carries; 0: none
    ("reply", "i4"),  # the number of its result among those of the message, from 1; 0: none
    ("children", "i4"),  # the calls and branches that have got its arguments
    ("items", "i4"),  # the size of the batch for which it works; 1 outside batches
    ("flow", "i4"),  # the edge that counts the flow to which it belongs; -1
    ("item", "i4"),  # the piece of its request for which it works (`sim.kernel.effects.items`); 0: the whole
    ("request_bytes", "f8"),  # 0: no content
    ("reply_bytes", "f8"),
    ("version", "i8"),  # that a task has read in Cassandra
)
"""The data of a task or a call (`sim.kernel.state.payloads`)."""

PROGRESS = row(
    ("moved", "f8"),  # s, when one of its bytes last moved, or when it got its connection
    ("carrier", "i4"),  # 1 + the attempt whose continuous flow carries its bytes now; 0: none
    ("carrier_generation", "i4"),
)
"""What the read timeout of an attempt depends on (`sim.kernel.transport.progress`)."""

RESEND = row(
    ("generation", "i4"),  # of the attempt; the row is stale if that differs
    ("tries", "i4"),  # that have reached a dead host
    ("sent", "f8"),  # s, of the latest try
)
"""A request that is sent again to a dead host (`sim.kernel.rpc.resends`)."""

TRIED_SERVER = row(("endpoint", "i4"), ("next", "i4"))

EVENT = time_ordered_row_type(("slot", "i4"), ("generation", "i4"))

ARMED = time_ordered_row_type(("instance", "i4"))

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
    ("channel", "i4"),  # ordinal among the client's channels
    ("timer", "i4"),  # timer list, to which the client's drift number is added; -1: no timeout
    ("stat", "i4"),
    ("other_bins", "i4"),  # histogram row for ok requests outside the cohort (roots only); -1
    ("filters", "i4"),  # first row in filter, outermost first
    ("filter_count", "i4"),
    ("client_queue", "i4"),  # ordinal of the client's cell that holds the client-side queue; -1: calls are not queued
    ("hooks", "i4"),  # kinds of hooks that its filters have: bits of `sim.kernel.rpc.filters`
    ("cache", "i4"),  # first row of its clients' caches, one for each instance of the caller; -1: none
    ("mirror", "i4"),  # edge along which copies of its calls go; -1: none do
    ("mirror_routes", "i4"),  # if the mirror is sharded: 1 + the arena offset of the edge to each shard; 0
    ("table", "u8"),  # hash of the name of the store's table that its calls use; 0: none is named
    ("mirror_share", "f8"),  # of the calls that are copied
    ("by_connection", "i4"),  # 1: a server is picked for each connection, not for each attempt
    ("route", "i4"),  # codes.BY_NETWORK …
    ("recalls", "i4"),  # 1: a cancel message follows an attempt that has timed out
    ("is_watched", "i4"),  # 1: the callee notices when the caller closes its connection
    ("in_transaction", "i4"),  # 1: an attempt uses the worker of its caller's open transaction
    ("about", "i4"),  # calls to a shared cache: the edge whose responses they read or write; -1: none
    ("asks", "i4"),  # 1: these calls read the cache
    ("ttl", "f8"),  # s, TTL of the entries that they write
    ("jitter", "f8"),  # largest relative deviation of that TTL
    ("retention", "f8"),  # s for which these entries are kept after their TTL
    ("stale_while_revalidate", "f8"),  # s after its TTL in which these calls accept an entry
    ("stale_if_error", "f8"),  # s after its TTL in which they fall back on an entry
    ("request_bytes", "f8"),
    ("response_bytes", "f8"),
    ("timeout", "f8"),  # s
    ("deadline", "f8"),  # s, of calls; inf: none
    ("read_timeout", "f8"),  # s of silence; 0: none
    ("total_timeout", "f8"),  # s, of calls, but not passed on to nested ones; 0: none
    ("max_request_bytes", "f8"),  # that the server accepts; 0: unlimited
    ("max_response_bytes", "f8"),  # that the client accepts; 0: unlimited
    ("slo", "f8"),  # s; latency up to which an ok request is good
    ("started", "i8"),  # attempts
    ("unsent", "i8"),  # those of them that have not left their client: it has refused them, or has had no connection
    ("attempt", "i8", (OUTCOME_COUNT,)),  # attempts ended, by outcome
    ("hits", "i8"),  # calls of the cohort that the client's cache answered
    ("joined", "i8"),  # calls of the cohort that were coalesced with another call
    ("cause", "i8", (len(CAUSES),)),  # attempts that failed because of their connection, by `codes.CAUSES`
    ("opened", "i8"),  # connections
    ("dropped", "i8"),  # handshakes that found the accept queue full
    ("job", "i8"),  # calls that publish: the kind of job, by its ordinal in the queue; 0: the usual one
)

TIMER = row(("head", "i4"), ("tail", "i4"), ("armed", "i4"))

_KEY_DISTRIBUTION = (
    ("key_start", "i8"),  # offset of the distribution in the data
    ("key_count", "i8"),  # 0: each request has a key of its own; -1: as recorded, one a request; else the ranges
    ("key_stay", "i8"),  # number of requests after which all keys shift; 0: never
    ("key_step", "i8"),  # size of that shift
    ("key_space", "i8"),  # modulus of shifted keys
)
NAMED_KEY = row(("name", "u8"), ("is_main", "i8"), *_KEY_DISTRIBUTION)

SOURCE = row(
    ("zone", "i4"),  # -1: no network between the source and the system
    ("channels", "i4"),
    ("cells", "i4"),
    ("targets", "i4"),  # first row in branch (pc = edge)
    ("target_count", "i4"),
    ("scripted", "i4"),  # trace with endpoints: where in the data each request's target number stands; -1
    ("users", "i4"),  # closed: number of users; 0: open
    ("first_user", "i4"),
    ("is_driven", "i4"),  # 1: its arrivals are only signalled, and Python issues the requests
    ("key", "u8"),
    *_KEY_DISTRIBUTION,
    ("named_keys", "i4"),  # first row in named_key
    ("named_key_count", "i4"),
    ("sizes", "i8"),  # offset of recorded response sizes in the data; -1: use the endpoint's size
    ("priority_start", "i8"),  # offset of its priority distribution in the data
    ("priority_count", "i8"),  # 0: all have priority 0
    ("labels", "i8"),  # a bit for each
    ("issued", "i8"),  # requests so far
    ("done", "i4"),  # stat row that counts its requests once all that they caused is done
    ("client_groups", "i4"),  # number of client groups, which share server lists; each has a row, starting with this
    ("other_groups", "i4"),  # row of the second client group
    ("group_shares_start", "i8"),  # offset of the client groups' cumulative shares in the data
    ("has_shards", "i8"),  # 1: some target is sharded
    ("shard_routes", "i8"),  # arena offset of each target's shard map (or -1) and the position of its first shard
    ("arrival", ARRIVAL),
)

USER = row(("source", "i4"), ("cycle", "i4"))
