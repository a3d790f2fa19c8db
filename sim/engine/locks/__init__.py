"""Locks that requests wait for.

- `lock_table`: Shared and exclusive locks with FIFO queues and deadlock detection, for database servers and
  in-process mutexes.
- `lock_usage`: Measure how long locks are held and waited for, and log the most contended ones when the measured
  interval ends.
- `lock_meters`: Measure how long locks are held and waited for in each time window.
- `mutexes`: Run `mutex` steps: each process has its own locks, which a crash releases.
- `cache_locks`: Fill and refresh the entries of shared caches, one request at a time for each key.
- `deadlocks`: Detect calls that wait for each other forever.
- `tokens`: The fencing tokens that requests carry.
"""
