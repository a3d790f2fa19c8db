"""Runs the code of `sim.Process` objects in simulated time.

- `event_loop`: an asyncio event loop for each life of an instance, and the scheduler that gives them turns.
- `messages`: copies of values, and errors. `network`: their way through the kernel.
- `operations`: what the code of a process can use.
- `host`: one instance, with its requests and its operations. `disk`, `mutations`: its storage.
- `activity`: the request or the background work to which a task belongs.
- `reports`: what processes have measured, and warnings about them.
- `waits`: say what a coroutine waits for, in the breakdown of its request.
- `resources`: the limited resources and waits that they name. `usage`: the gauges and time series of those.
- `runtime`: all instances of a run, and the kernel's signals to them.
- `sources`: the libraries' clocks and random numbers. `patches`: their replacement. `captured`: older references.
- `isolation`: applies those while a run advances. `cleanup`: garbage collection, and the end of coroutines.
- `clocks`: The clocks that a process reads: those of its node, plus the fault `clock_drift`.
- `commands`: Carry the commands of processes to the data of stores (`sim.systems.data`), and their replies back.
- `unsupported`: End the run at a command that dsim lacks. `store_memory`: Limit the memory of all stores' data.
- `connections`, `http`, `libraries`: Let client libraries, such as httpx, run unmodified.
- `deliveries`: A queue's message, as the process that consumes it sees it.
- `interception`: Hold, drop or repeat single messages of processes, for the fault `intercept`.
- `fields`: Look up or draw the fields of a request.
- `keys`: Find the key of a call that Python makes, and the shard that has it.
- `key_expiries`: Find the expiries of cache keys for which code may be waiting.
- `command_log`: What processes, clients and servers report to an event log.
- `client_calls`: Log the calls of a store's client as the user's code made them.
"""
