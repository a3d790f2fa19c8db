"""Redis for processes. Two clients send the same requests to one model of the server:

    redis.asyncio.Redis -> `transport`, `resp` ---+
                                                  +-> `requests` -> server -> engine -> session -> keyspace
    self.redis() -> `client`, `calls`, `sender` --+

- A `session` runs one client's commands. fakeredis implements them, `adapter` calls it, and `corrections` and
  `lua` amend it. `server_context` gives it the simulated clock and random numbers.
"""
