"""Row types for the deployed system: nodes, services, instances, balancer channels, plugin state and caches."""

from sim.core.compiled.row_types import row

INSTANCE = row(
    ("service", "i4"),  # -1: not a process of the model, but a disk or a noisy neighbour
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
    ("limit", "i4"),  # ordinal of the cell of its first limit; -1: it has none
    ("ranked", "i4"),  # 1: its queue is a pairing heap by rank, whose root is the head; 2: those of higher rank
    # interrupt others
    ("stats", "i4"),  # stat row of its service's first endpoint
    ("top", "i4"),  # pairing heap of running bursts
    ("running", "i4"),  # bursts in it
    ("waiting_bursts", "i4"),  # those that wait for their turn
    ("burst_slots", "i4"),  # bursts that may run at once; 0: all
    ("scheduled", "i4"),  # 1: it has a quota or a slice
    ("first_resident", "i4"),  # tasks and branches present, in order of admission
    ("last_resident", "i4"),
    ("queue_head", "i4"),
    ("queue_tail", "i4"),
    ("queue_length", "i4"),
    ("loop_head", "i4"),  # bursts that wait for an event loop whose queue holds requests
    ("loop_tail", "i4"),
    ("held_back", "i4"),  # requests delayed by a limit or collected for a batch, plus the bursts in that list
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
    ("core_wait_area", "f8"),  # burst-s without a core; two bursts that share one count as one
    ("own_cores", "f8"),  # what it may use in the long run
    ("weight", "f8"),  # CPU weight when the node is saturated
    ("speed", "f8"),  # core-s per s of a core that it has: its node's speed times its own
    ("own_speed", "f8"),
    ("cold_speed", "f8"),  # upper bound of its own speed while `cold_requests` is above 0
    ("cold_requests", "i8"),  # requests that it still has to serve until it is warm
    ("pace", "f8"),  # 1, or less while a fault slows the whole process
    ("error_share", "f8"),  # of the requests that a fault makes it fail on arrival
    ("slowdown", "i8"),  # offset in the data of the slowdown factors for 0, 1, 2 … tasks present
    ("slowest", "i4"),  # number of tasks above which the slowdown is constant; 0: no slowdown
    ("drift", "i4"),  # number of its clock's drift among the model's; 0: none
    ("stretch", "f8"),  # s that a second of its clock takes
    ("memory_limit", "f8"),  # bytes; inf
    ("memory_base", "f8"),  # bytes of the process when it has nothing to do
    ("memory_task", "f8"),  # bytes that each task present holds
    ("memory_filled", "f8"),  # bytes of additional memory in use in the process
    ("paused", "i4"),  # pauses in force on the process
    ("deaths", "i4"),  # crashes of the process alone, so far
    ("silent_deaths", "i4"),  # crashes together with its host
    ("go_channels", "i4"),  # first row in go_channel
    ("connections", "i4"),  # connections from all clients, including those being opened
    ("key_slot", "i4"),  # which keys it serves under the subsets of `sim.model.filters.sharding`
    ("batcher", "i4"),  # 1 + the task that collects or runs its batch; 0: none
)

SCHEDULER = row(
    ("slice", "f8"),  # s that a burst runs at one time; 0: to its end
    ("tick", "f8"),  # s between the timer ticks at which slices end; 0: they end exactly
    ("tick_phase", "f8"),  # share of a tick by which the last slice was longer
    ("width", "f8"),  # cores that it uses at one time while it has quota
    ("quota", "f8"),  # core-s in each period; 0: no limit
    ("period", "f8"),  # s
    ("period_end", "f8"),  # s, of the period of `charged`
    ("used", "f8"),  # core-s of that period
    ("charged", "f8"),  # s, time up to which `used` is counted
    ("share", "f8"),  # cores in use since then
    ("free_at", "f8"),  # s, the end of the period in which the quota is used up, or will be
    ("throttled_area", "f8"),  # s, up to `free_at`
    ("throttled", "i4"),
    ("is_due", "i4"),  # 1: its entry in `armed` marks the end of its quota or throttling, not of a burst
)
"""CPU scheduler state of an instance that has a quota or a time slice."""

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
    ("disk_operation", "f8"),  # s, 1 / IOPS; 0: each access occupies the disk
    ("memory", "f8"),  # bytes; inf
    ("memory_filled", "f8"),  # bytes that no instance holds
)

SERVICE = row(
    ("unresolved", "i4"),  # active faults that make its DNS name unresolvable
    ("first_instance", "i4"),
    ("instance_count", "i4"),
    ("initial_count", "i4"),  # instances at time 0, and at least 1
    ("channel_count", "i4"),  # channels of each of its instances as a client
    ("cell_count", "i4"),  # cells likewise
    ("group", "i4"),  # row, where its instances are the members of one; -1
    ("first_new", "i4"),  # ordinal of its first instance that may run a new version; instance_count: none
    ("canary_start", "i4"),  # ordinal of the first canary of its latest rollout
    ("canary_end", "i4"),  # ordinal after its last canary; canaries are the first of the new version
    ("canary_labels", "i8"),  # requests with one of these labels go to the canaries
    ("canary_share", "f8"),  # of the other requests that go there too
    ("cache", "i4"),  # shared caches: first row of its instances' caches
    ("is_cache", "i4"),
    ("caller_reaction", "i4"),  # `sim.kernel.state.reactions.UNDECLARED` …
    ("shard_map", "i4"),  # of a shard: arena offset of its map (`sim.kernel.rpc.shards`)
    ("shard_number", "i4"),  # of a shard: 1 + its ordinal; 0: it is none
    ("go_channel_count", "i4"),  # Go channels per instance
    ("limits", "i4"),  # first row in limit, in the order in which they are asked
    ("limit_count", "i4"),
    ("hearers", "i4"),  # arena offset of the (channel, client) pairs that subscribe to idle notifications
    ("hearer_count", "i4"),
    ("function_slots", "i4"),  # arena offset of its instances' `sim.kernel.rpc.functions.SLOT`; 0: it is no function
    ("holds_for", "f8"),  # s that an attempt may wait while its client knows no instance; 0: it ends at once
    ("held_area", "f8"),  # attempt-s of such waits
)

GO_CHANNEL = row(  # a Go channel (`channels` in a scenario) in one instance
    ("workers", "i4"),  # instance row that measures the workers that range over it
    ("first", "i4"),  # first of the channels that these workers range over
    ("count", "i4"),
    ("entry", "i4"),  # program row of the workers' steps
    ("buffer", "i4"),
    ("length", "i4"),  # work items, including those of blocked senders
    ("head", "i4"),
    ("tail", "i4"),
    ("parked", "i4"),  # first work item of a blocked sender; -1
    ("flow", "i4"),  # edge that counts its work items
    ("collector", "i4"),  # of its workers' batches; -1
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
    ("failed_pools", "i4"),  # pools in reconnect back-off
    ("ready_pool", "i4"),  # with `uses_one_server`: the pool that connected last, until a dial of it fails; -1
    ("skips_failed", "i1"),  # 1: its balancer does not see the servers of failed pools
    ("uses_one_server", "i1"),  # 1: pick_first
    ("connects_ahead", "i1"),  # 1: it dials in the background, and prefers servers that are connected (gRPC)
    ("closes_removed", "i1"),  # 1: it closes its connections to the servers that leave its view (gRPC)
    ("is_connecting", "i1"),  # 1: such a dial may be pending
    ("is_weighted", "i1"),  # 1: its balancer has configured weights
    ("used_at", "f8"),  # s, when an attempt last asked for a connection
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
    ("_cache_key", "u8"),
    ("cell", "i4"),  # ordinal among the client's cells
    ("role", "i4"),  # 0, `filters._LOCALITY` or `filters._OUTER_SUBSET`
)

LIMIT = row(("hook", "u8", (7,)))  # codes.ON_ARRIVAL …

CELL = row(
    ("client", "i4"),  # arena word of the filter's client record
    ("servers", "i4"),  # of its server records
    ("server_count", "i4"),
    ("template", "i4"),  # of the initial image of both
    ("words", "i4"),  # of the image
    ("first", "i4"),  # client-side queue of calls, linked through `waiter`; -1
    ("last", "i4"),
    ("waiting", "i4"),  # length of that queue
    ("out", "i4"),  # attempts in flight of all calls that share the queue, or calls with a slot
    ("table", "i4"),  # row of the cache in which a filter of the stage `stick` remembers sessions
)

WAITER = row(
    ("before", "i4"),  # previous call in the queue; -1
    ("after", "i4"),
    ("server", "i4"),  # the only one that it may go to, by ordinal in its service; -1: any
    ("has_slot", "i4"),  # 1: it counts in the queue's `out` until it ends, also between its attempts
    ("since", "f8"),  # s, when it was queued (above 0); 0: not queued
)
"""A call's entry in a client-side queue, indexed by call row."""

RESPONSE_EXPIRY = row(
    ("stamp", "i8"),  # 1 + the generation of the task for which it was written
    ("expires", "f8"),  # s, the earliest of the cache entries that its response comes from
)

CACHE = row(
    ("client", "i4"),  # instance in whose process it is; -1: a source
    ("first", "i4"),  # its first entry and its first bucket
    ("buckets", "i4"),
    ("inherits_ttl", "i2"),  # 1: an entry expires no later than the one from which the server answered
    ("reports_ttl", "i2"),  # 1: responses carry the expiry of its entries
    ("touched", "i4"),  # entries that were ever used
    ("free", "i4"),  # first free entry, linked by `next`; entry 0 means none in all these fields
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
    ("retention", "f8"),  # s before `expires` from which the entry of a shared cache is stale
    ("version", "i8"),  # of the cached response (`sim.kernel.rpc.versions`); 0: none
    ("size", "f8"),  # bytes, or 1
    ("newer", "i4"),
    ("older", "i4"),
    ("next", "i4"),  # of the same bucket
    ("visited", "i4"),  # 1: hit since the policy looked at it last
)

FLIGHT = row(
    ("role", "i4"),  # `sim.kernel.rpc.caches.ALONE` …
    ("cache", "i4"),
    ("key", "u8"),
    ("next", "i4"),  # next leading call in the same hash bucket; -1
    ("before", "i4"),  # ring of a leading call and those that wait for its answer, in their order
    ("after", "i4"),
    ("outcome", "i4"),  # of the call that it waited for
)
"""Row type for the request coalescing (single flight) state of a call whose client has a cache, indexed by call row."""

LISTING = row(
    ("start", "i4"),
    ("count", "i4"),
    ("mark", "u8"),  # hash of these servers (`sim.kernel.rpc.hash_tables`); 0: not computed yet
    ("identity", "u8"),  # see `sim.kernel.rpc.server_lists`; 0: unknown
)
