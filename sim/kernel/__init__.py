"""The data plane: every request, as events on fixed-size tables. Compiled with Numba.

`sim.engine` fills the tables from a model and calls the main loop. Each subpackage imports only those above it here:

    state        the tables, the event heap, constants, and the allocation of rows
    metrics      counters, latency histograms and time windows
    resources    CPU, memory, disk and link queues, timeouts, paused processes
    rpc          calls and their attempts at the client; admission, workers and responses at the server
    transport    TCP: packets, handshakes, connections and streams
    replication  replicated logs
    messaging    message queues and Go channels

A request starts in `rpc.calls`, crosses `rpc.latency` or `transport`, is admitted in `rpc.servers`, uses `resources`,
and is counted in `metrics`. See docs/internals/life-of-a-request.md.

- `clients`: State of individual clients: the requests of each tenant, and long-lived connections with their routes.
- `links`: Bandwidth: how messages share links and network interfaces.
- `paths`: Follow the critical paths of requests and jobs, and add up where their time goes.
- `effects`: Business effects of requests, and the patterns that keep them consistent.
- `messaging`: Asynchronous work: message queues, Go channels, and the end-to-end completion of a request.
- `replication`: Replicated logs: appends, acknowledgements and commits, as traffic between the members of a group.
- `rpc`: Calls between services: attempts, retries and filters at the client; admission and workers at the server.
- `state`: The kernel's state: its tables, the event heap, named constants, and the allocation of task and call rows.
"""
