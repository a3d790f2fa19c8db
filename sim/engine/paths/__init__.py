"""The waits that Python adds to critical paths (`sim.kernel.paths`).

- `named_waits`: let steps and processes that run in Python say what they wait for.
- `lock_waits`: tell the wait for a distributed lock from the calls to its store.
"""
