"""Redis for processes. Two clients send the same requests to one model of the server:

    redis.asyncio.Redis -> `transport`, `resp` ---+
                                                  +-> `requests` -> server -> engine -> session -> keyspace
    self.redis() -> `client`, `calls`, `sender` --+

- `redis_py` adapts that library to processes.
- `commands` lists what is supported. `replies` converts what they return, and `errors` has the exceptions.
- `connection` carries a connection's requests, and what the server sends later: messages, and ends of blocked commands.
- `server` is the store's data, with an `engine` for each running primary.
- A `session` runs one client's commands. fakeredis implements them, `adapter` calls it, and `corrections` and
  `lua` amend it. `server_context` gives it the simulated clock and random numbers.
- `keyspace` holds the `values`. In `kernel_keyspace`, the kernel's table decides which have expired or were evicted.
- `python_scripts` and `lock` let `self.redis()` do without Lua.
- `numbers` adds and prints floats as Redis does.
- `history` undoes the writes that a replica has not received.
- `access` is for plain calls and checks, which have no process.
"""
