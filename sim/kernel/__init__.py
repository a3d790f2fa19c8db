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
and is counted in `metrics`. See internals/life-of-a-request.md.
"""
