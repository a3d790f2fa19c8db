"""How instances start, stop and fail.

- `fault_injection`: The part of the `Cluster` API that injects faults into a running simulation.
- `episodes`: The start and end times of each occurrence (episode) of a fault.
- `recorded_episodes`: The episodes of a fault whose outages come from a file: replayed, or resampled in weeks.
- `starts`: Cold starts: an instance that comes back boots, then warms up.
- `boot_work`: The CPU work of a boot, which competes with the other instances on the node.
- `stops`: Graceful termination of a pod: `preStop`, SIGTERM, the grace period and SIGKILL.
- `memory`: Kill processes that run out of memory, and restart them after a back-off.
- `pods`: The scheduler, which gives a node to each pod that a rollout, an autoscaler, a drain or a lost node creates.
- `spares`: Instances that autoscalers and rollouts can start and stop.
- `upgrades`: Give a stopped instance a new version.
"""
