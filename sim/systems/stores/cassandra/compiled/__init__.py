"""The request path of Cassandra, as a compilation unit of its own.

`coordinator` runs reads and writes, `requests` sends their messages, `replica` works on them, `rows` holds the data,
and `hints` the missed writes. `entry` receives the kernel's events. `deployment` fills the `tables`, and reports to
them what the failure detectors find, which run in Python.
"""
