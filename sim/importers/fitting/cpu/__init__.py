"""Estimate CPU demand.

- `cpu_model`: Decide how much CPU each service's requests need and how many cores serve them, with the range that is
  plausible.
- `cpu_plan`: The input and the result of the CPU model, for one service.
- `cpu_range`: Compute the plausible range of a service's CPU demand from its evidence.
- `load_dependence`: Assume how a runtime's CPU time per request falls between the recorded load and saturation.
- `cpu_metrics`: Derive the CPU demand of requests from CPU counters: all measured CPU time, less what an idle
  service uses.
- `cpu_history`: Describe how the CPU time per request changed during a recording.
- `contention`: Measure CPU demand in complete traces, by how much requests slow each other, and remove that slowdown
  from the times.
- `segments`: Cut traced requests into segments of self time: the periods in which a request waits for none of its
  calls.
- `slowdown`: Estimate how much concurrent work slows itself down, and from that its CPU share and the cores that it
  runs on.
- `self_time`: Estimate a service's self time from its total latency, and split self time into CPU time and waiting.
- `replicas`: Group processes into replicas.
- `machine_speed`: Estimate how a machine's speed varies.
"""
