"""Select the measurements of finished runs: one table of variant × run × subject × period.

- `selection`, `sweeps`: what `select` returns, with its tables and comparisons.
- `criteria`: its arguments. `subjects` and `names` find what they mean, and `periods` their times.
- `readers`: the measures of one subject in any periods, from `flows` or from `components`.
- `budgets`, `cause_table`: the error budget of a flow, from the long run or from the `objective_periods` of its runs.
  `restricted_long_run` has the long run of only the selected flows, for comparisons.
- `curves`: a traffic class over whole runs, for pictures. `window_curves` has the times that lack periods.
- `breakdown`: where the selected requests and jobs spent their time, and where they failed.
- `accept_queues`, `caller_failures`: the use of accept queues, and the failures of instances as their callers see them.
- `network_graph`: the network with its simulated loads, for networkx.
- `windowed`, `activity`, `lifetimes`: the time windows behind `components`, with the calls and instances in each.
- `fleet`: the instances that autoscalers wanted, and open connections.
- `levels`, `machines`, `gauge_estimates`: queues and resources under the names of their gauges, for the layers above.

Resources:

- `resources` lists them, each as a `family`. `use` merges their measures for the views of `select`.
- `variant_resources`: those that a variant used, for every view. `distinct` lists each of them once, and `members`
  separates the instances that differ. Each is a `usage`, with its `series` in the phases of a run.
- `resource_table`: the table of `Results.resources`.
- `resource_use`, `limit_use`, `consumer_use`, `relays`, `logged_locks`: the use of each kind in each window.
- `saturation`, `waits`: when a member was saturated, and the mean wait for it.
- `holders`: who held a resource. `served_shares`, `other_shares` and `link_shares` give the `division` of each kind.
  They use `service_load` for a service's endpoints, `regional_calls` for its regions and `routing` for its instances.
"""
