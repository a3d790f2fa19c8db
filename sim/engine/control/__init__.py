"""The control plane: its hosts, messages and timers.

- `hosts`: Hosts of the control plane: where daemons run, whether they are up, and what is deferred while they are
  paused.
- `control_messages`: Messages of the control plane.
- `timers`: Timers of daemons: one-shot timers, periodic timers, and periodic requests that are skipped in a steady
  system.
- `quiescence`: Skip periodic messages, such as heartbeats, while the simulated system is steady (quiescent).
- `node_clocks`: The clocks of nodes, whose readings differ from the simulated time.
- `network_faults`: Apply network faults to a running simulation: partitions, loss, latency and changed links.
- `topology_hints`: Keep topology hints in step with the ready worker nodes, and log when they are dropped.
- `views`: Views: the instances of a service that each client knows, and balances over.
- `monitor`: Scrape the load of instances periodically, as Prometheus and Kubernetes' metrics-server do.
- `groups`: Replicated logs in the kernel's tables, and the control plane's interface to their members.
- `commands`: The control-plane commands of one replicated log, in commit order.
- `log_heartbeats`: Connect the heartbeats of a Raft member's daemon to the kernel's log
  (`sim.kernel.replication.heartbeats`).
- `regions`: The region at which users enter a service.
"""
