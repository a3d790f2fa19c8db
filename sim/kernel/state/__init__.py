"""The kernel's state: its tables, the event heap, named constants, and the allocation of task and call rows."""
