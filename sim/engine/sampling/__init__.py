"""Simulate a long run, such as a day of traffic, in a fraction of the time by sampling its steady periods.

There is one continuous simulation, so queues, caches, autoscalers and overload carry over. In a steady period the
scenario's clock runs faster than the simulation's: with a *weight* of 20, the arrival rates pass through 20 s of their
course in each simulated second, and whatever is counted in that second counts 20 times. A weight is chosen before its
period is simulated, so a period's outcome never decides how much it counts.

`eligibility` says which models are sampled, `load_curve` follows the arrival rates, `steadiness` reads the system's
state, `weighted_counters` weights the measurements, and `sampler` drives the run. docs/reference/sampled-runs.md has
the rules.
"""
