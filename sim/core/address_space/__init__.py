"""Run within a limit on the address space, which counts untouched memory too.

`limits` reads the limits and words the advice. `on_demand` provides buffers that count only as far as they are touched,
with the signal handler in `fault_handler`. A process without a limit uses neither of these two.
"""
