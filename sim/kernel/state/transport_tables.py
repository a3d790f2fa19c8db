"""Row types for the transport model: links, impairments, transport settings, listeners, connections and packets."""

from sim.core.compiled.row_types import row

LINK = row(
    ("receiver", "i4"),  # site at its end
    ("station", "i4"),  # instance row that queues its packets if it is `first_come`; -1
    ("resource", "i4"),  # -1: no bound on its bandwidth
    ("trunk", "i4"),  # the resource that it shares with the other links between two regions; -1: none
    ("latency", "i4"),  # distributions; -1: none
    ("jitter", "i4"),
    ("down", "i4"),  # faults in force
    ("cuts", "i4"),  # times that it went down so far
    ("loss", "f8"),  # of a segment
    ("kept_loss", "f8"),  # without faults
    ("mean_latency", "f8"),  # s, with jitter
    ("slowness", "f8"),  # factor of latency and jitter
)

IMPAIRMENT = row(
    ("used", "i4"),
    ("latency", "i4"),  # distribution of what it adds; -1
    ("loss", "f8"),  # of a segment; 1: nothing passes
)

TRANSPORT = row(
    ("kind", "i4"),  # codes.IDEAL …
    ("streams", "i4"),  # requests that a connection carries at once
    ("most_open", "i4"),  # connections to one server at most; -1: no bound
    ("most_idle", "i4"),  # kept idle at most
    ("rounds", "i4"),  # round trips before a request may leave: TCP's, and TLS's
    ("idle_for", "f8"),  # s, kept idle at most
    ("dial_for", "f8"),  # s, connect timeout
    ("segment", "f8"),  # bytes
    ("initial", "f8"),  # congestion window, segments
    ("window", "f8"),  # receive window, bytes
    ("resend_least", "f8"),  # s, lower bound of what RTO adds to the smoothed round trip
    ("resend_first", "f8"),  # s, RTO of a handshake
    ("resend_most", "f8"),  # s
    ("tries", "i4"),  # retransmissions of a segment before the connection is given up
    ("dials", "i4"),  # of a handshake
    ("linear_dials", "i4"),  # those of them after which the timeout does not double
    ("probes_tail", "i4"),  # 1: the first retransmission is a tail loss probe
    ("probes", "i4"),  # keep-alive probes without an answer before a connection is given up; 0: none are sent
    ("probe_after", "f8"),  # s of silence
    ("probe_every", "f8"),  # s
    ("least_open", "i4"),  # connections that are opened before they are needed, and kept
    ("most_requests", "i4"),  # per connection; 0 means no limit, here and in the four times below
    ("most_age", "f8"),  # s
    ("ping_after", "f8"),  # s without anything to read
    ("ping_for", "f8"),  # s that an answer may take
    ("user_timeout", "f8"),  # s that what was sent may go without an acknowledgement
    ("connect_cpu", "f8"),  # core-s of the client for each new connection
    ("time_wait", "f8"),  # s
    ("instance_ports", "i4"),  # local ports of an instance
    ("source_ports", "i4"),  # local ports of a source's client group; 0: no limit
    ("own_dial", "i4"),  # 1: an attempt that dials waits for that connection, even if another becomes free
    ("processes", "i4"),  # of a client, which cannot use each other's connections
    ("backoff", "f8"),  # s after the first failed dial; 0: the next attempt dials at once
    ("max_backoff", "f8"),  # s
)

TIME_WAIT_TICKS = 60
TIME_WAIT = row(  # a timer wheel of the ports in TIME_WAIT, from one client to one address
    ("tick", "i8"),  # up to which ports have been freed
    ("ports", "i8"),
    ("closed", "u2", (TIME_WAIT_TICKS,)),  # ports by the tick in which they were closed
)

LISTENER = row(  # an instance's connection limits and counts; a limit of 0 means none
    ("most_accepted", "i4"),
    ("most_sessions", "i4"),  # connections that are served; further ones wait for a session
    ("most_requests", "i4"),  # of one connection
    ("session_wait", "f8"),  # s that one waits for a session at most
    ("idle_for", "f8"),  # s
    ("most_age", "f8"),  # s
    ("accepted", "i4"),
    ("peak", "i4"),  # of `accepted`, so far
    ("sessions", "i4"),
    ("first", "i4"),  # handshakes (packets) that wait for a session
    ("last", "i4"),
    ("stopping", "i4"),  # 1: it was told to stop
    ("backlog", "i4"),  # of listen(2)
    ("in_setup", "i4"),  # connections whose `accept_cpu` is not done
    ("in_pause", "i4"),  # connections that arrived during the current pause
    ("meter", "i4"),  # of the accept queue (`sim.kernel.metrics.meters`)
    ("accept_cpu", "f8"),  # core-s for each new connection
    ("dropped_until", "f8"),  # s, when the last handshake that the accept queue dropped is retransmitted
)

RESOLVER = row(  # how a client looks a service up before it dials
    ("first", "i4"),  # instances that it asks
    ("count", "i4"),  # 0: it needs no lookup
    ("is_cache", "i4"),  # 1: they answer also while the servers of the name are silent
    ("names", "i4"),  # that it asks for, one after the other; only the last exists
    ("tries", "i4"),  # for each
    ("goes_on", "i4"),  # 1: skip to the last name if another one gets no response
    ("try_for", "f8"),  # s
    ("keep", "f8"),  # s, how long it keeps the address
    ("known_until", "f8"),  # s
    ("known_deaths", "i4"),  # of the client, when it learnt the address
    ("stalled_until", "f8"),  # s, up to when a lookup waits for an answer that will not come
)

POOL = row(
    ("client_deaths", "i4"),  # of the client, when it was last used
    ("first", "i4"),  # connections that have room, the most recently used first
    ("last", "i4"),
    ("keeper", "i4"),  # pool whose `idle` count the idle limit applies to: this one, or the client's first
    ("idle", "i4"),  # connections without a request
    ("open", "i4"),  # connections, those that are being dialled too
    ("dialling", "i4"),
    ("waiting_head", "i4"),  # attempts that wait for a connection
    ("waiting_tail", "i4"),
    ("waiting", "i4"),
    ("pinned", "i4"),  # 1: a server is picked for each connection
    ("shared", "i4"),  # 1: and this pool has the connections to all servers, as they have one address
    ("server", "i4"),  # instance that it dialled last
    ("resolver", "i4"),  # the same in all pools of a channel
    ("channel", "i4"),
    ("failed_dials", "i4"),  # in a row, if its transport backs off
    ("dial_cause", "i4"),  # why the last of them failed (`codes.CAUSES`); -1
    ("is_in_view", "i1"),  # scratch of `close_removed_servers`
    ("redial", "i4"),  # the connection that is planned or being opened, while there are failed dials
    ("stalled_by", "i4"),  # why a handshake waits for its retransmission: a kind of `path_codes`
    ("stalled_until", "f8"),  # s
    ("dials", "i8"),  # so far
    ("filled", "f8"),  # s, before which no connections are opened in advance again
    ("resolving_until", "f8"),  # s, when the current round of ARP requests for its server's dead host fails
)

NEIGHBOUR = row(  # a node or a client group, as ARP sees it
    ("subnet", "i4"),  # 0: none
    ("reachable_s", "f8"),  # how long it trusts the address of a neighbour that has fallen silent
    ("down_since", "f8"),  # s, when the node last crashed
)

FLOW = row(
    ("window", "f8"),  # congestion window, segments
    ("threshold", "f8"),  # slow start ends there, segments
    ("flight", "f8"),  # bytes sent and not acknowledged
    ("cut", "f8"),  # s, when the window was last cut
    ("busy", "f8"),  # s, when something was last sent
    ("queued_until", "f8"),  # s, when its last packet leaves the buffers of its path
    ("queued_s", "f8"),  # that the last packet to arrive has spent in those buffers,
    ("latency_s", "f8"),  # and on its links
    ("torn", "i4"),  # 1: an undelivered packet was abandoned, so later data is discarded
    ("window_resource", "i4"),  # 1 + the resource through which its transfers share the window; 0: none
    ("smooth", "f8"),  # s, smoothed round trip; 0: not measured yet
    ("deviation", "f8"),  # s
    ("resend", "f8"),  # s, RTO
    ("arrived", "f8"),  # s, when its last packet reached the receiver
    ("ack_delay", "f8"),  # s that the receiver holds an acknowledgement back, to send it with its reply
    ("sampled_s", "f8"),  # a round trip that the fast path has measured, and that `smooth` does not include yet,
    ("sampled_at", "f8"),  # s, when its acknowledgement arrives,
    ("samples", "i4"),  # and the number of packets that had it
    ("has_probed", "i4"),  # 1: it has sent a tail loss probe since the last acknowledgement
    ("first", "i4"),  # packets sent and not delivered, in order
    ("last", "i4"),
    ("backlog_head", "i4"),  # messages (packet rows) not sent yet
    ("backlog_tail", "i4"),
    ("first_plan", "i4"),  # planned messages that have not been delivered, in order
    ("last_plan", "i4"),
)

CONNECTION = row(
    ("generation", "i4"),
    ("state", "i4"),  # codes.CLOSED …
    ("pool", "i4"),
    ("transport", "i4"),
    ("server", "i4"),  # instance
    ("client", "i4"),  # location (see `sender` in PACKET)
    ("server_deaths", "i4"),  # of its process and its host when it was dialled
    ("server_silent", "i4"),
    ("streams", "i4"),  # attempts bound to it
    ("first_stream", "i4"),
    ("next", "i4"),  # in the pool's list of those with room; free list
    ("previous", "i4"),
    ("listed", "i4"),
    ("packets", "i4"),  # packet rows that belong to it
    ("client_deaths", "i4"),  # of its client when it was dialled, as its pool knew them
    ("dialled_for", "i4"),  # attempt (task) whose request had it dialled
    ("dialled_generation", "i4"),
    ("rounds", "i4"),  # of its handshake, done
    ("probes", "i4"),  # sent since something was heard
    ("caller", "i4"),  # instance; -1: a source
    ("slot_state", "i4"),  # how its server counts it: `sim.kernel.transport.listeners.UNCOUNTED` …
    ("cause", "i4"),  # why it ends (`codes.CAUSES`); -1
    ("requests", "i4"),  # so far
    ("retired", "i4"),  # 1: it takes no more requests, and closes after its last one
    ("asked", "i4"),  # 1: its server has a request of it that it has not answered
    ("edge", "i4"),  # of the attempt that it was dialled for
    ("source", "i4"),  # of that attempt's request
    ("index", "i8"),
    ("setup_packet", "i4"),  # handshake packet that waits for CPU work; -1
    ("setup_host", "i4"),  # instance that does this work
    ("client_closes", "i4"),  # 0: it is reset, or its server closes it first
    ("has_planned_handshake", "i4"),  # 1: a handshake packet is on the fast path
    ("gives_up", "f8"),  # s, its connect timeout, as long as that has no timer; inf
    ("ends", "f8"),  # s, when it is too old for its client; inf
    ("dismissed", "f8"),  # s, when it is too old for its server; inf
    ("pinged", "f8"),  # s, when the unanswered ping was sent; inf
    ("read", "f8"),  # s, when the client's process last got something from the server's
    ("alarm", "f8"),  # s, next check of these times, or of ARP while it is being opened; inf
    ("key", "u8"),
    ("idle_since", "f8"),  # s
    ("heard", "f8"),  # s, when the client last got something from the server
    ("flow", FLOW, (2,)),  # requests, responses
)

PACKET = row(
    ("generation", "i4"),
    ("kind", "i4"),  # codes.REQUEST …
    ("task", "i4"),  # whose message it is (part of)
    ("task_generation", "i4"),
    ("peer_message", "i4"),  # peer message that a PEER_PACKET carries
    ("transport", "i4"),
    ("connection", "i4"),  # -1
    ("at", "i4"),  # site
    ("goal", "i4"),  # site
    ("sender", "i4"),  # location: a node's row, or CAPACITY["node"] + a source's row
    ("receiver", "i4"),  # location
    ("link", "i4"),
    ("cuts", "i4"),  # of the link when it entered
    ("hops", "i4"),
    ("next", "i4"),  # in a flow, in order of sending; backlog; free list
    ("segments", "i4"),
    ("lost", "i4"),  # of these
    ("ends", "i4"),  # 1: the message's last
    ("here", "i4"),  # 1: has arrived completely
    ("known", "i4"),  # 1: its acknowledgement has reached the sender
    ("delivered", "i4"),  # 1: it has been delivered in order
    ("waits", "i2"),  # 1: it waits for its retransmission timer
    ("is_body", "i2"),  # 1: it is the part of a message that a proxy streams (`sim.kernel.links.proxies`)
    ("begun", "i2"),  # 1: what is left of a message of which a part was sent
    ("is_planned", "i2"),  # 1: it is on the fast path, and has a row in `plan`
    ("tries", "i4"),  # sent before
    ("deaths", "i4"),  # responses: of the server with its host, when it was first sent
    ("wait", "i4"),  # what it waits for: a kind of `path_codes`
    ("queued_s", "f8"),  # in buffers since it was sent; while it is in one, less the time of the clock
    ("bytes", "f8"),
    ("sent", "f8"),  # s
    ("since", "f8"),  # s, when a part of a message was first sent
    ("key", "u8"),
    ("index", "i8"),
)
