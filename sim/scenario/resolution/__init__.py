"""Validate a variant and assemble its `Model`.

- `load_files`: Warnings about the files from which a scenario's load comes.
- `validation`: Validate the document of one variant, and return its form, its model and all its errors.
- `repeated_errors`: Report a mistake once if many links or vertices of a graph have it.
- `resolver`: Resolve the validated form of one variant into a `Model`: check names, apply defaults and place
  instances.
- `plan`: Resolve the `run` section: duration, warm-up and time windows, with their defaults and checks.
- `default_drain`: Lengthen the default `run.drain` for slow work, so that the end of a run does not turn it into
  failures.
- `default_duration`: Lengthen the default `run.duration`, so that the faults, rollouts and changes of load in a file
  take place.
- `default_nodes`: Give a group of nodes that omits `count` or `cores` as many as the rest of the scenario needs.
- `default_scheduler`: Give each version of a service that names no scheduler the default for the steps that it can run.
- `used_endpoints`: Find the endpoints that can run, so that the others do not influence any default.
- `registries`: Resolve service discovery and built-in stores: `registry`, `stores`, `invariants` and `health`.
- `store_users`: Index the users of all stores in one pass, so that resolving a store does not search every service.
- `fields`: Note the fields of requests that no process takes.
- `faults`: Resolve `failures` and `chaos` into injected faults with their times and targets.
- `lost_nodes`: Find the nodes that faults can close to new pods, or take away from their pods.
- `sources`: Resolve a traffic class into a `Source`: its targets, its location and its call policy.
- `placement_notes`: The notes on parts that dsim has placed, on those which no outage reaches, and on overbooked nodes.
- `unplaced_clients`: Let network faults reach the clients of traffic classes without `from`.
- `versions`: Resolve the new versions of services that rollouts release: their behaviour, and the placement of their
  instances.
- `unused`: Find the settings that have no effect, such as a policy for a service that is never called, or unused
  nodes.
- `custom_code`: Detect users' code, so that no note claims to know what it does.
- `corners`: Resolve a variant with some of its uncertain values (`unknowns`) set to their pessimistic or optimistic
  extremes.
- `play`: Read `play:`, the settings that can be changed on the interactive page.
- `clients`: Check the traffic classes that have tenants or long-lived connections.
- `connection_routes`: Find the services through which long-lived connections pass: any proxies, and then the backend.
- `data`: Prepare the stores that hold data for the commands of processes.
- `discovery`: Decide which registries a scenario runs, and which of them lists each service.
- `effects`: Check a scenario's effects, outboxes and rules, and prepare its stores for the commits that they get.
- `estimates`: Label the results that rest on estimated latencies, and give them the range that the estimates allow.
- `freshness`: Check named keys and the steps `read_model` and `purge` against the rest of the scenario.
- `parts`: Put the parts of a service or store in its place: its shards, or its copies in the regions.
- `regional_stores`: Replace each store that has `per: region` by an independent copy in each region.
- `regional_guards`: Refuse a `guard` whose locks come from several copies of a store with `per: region`.
- `regional_scalers`: Work out the regions of each autoscaler that has `per: region`, and how many instances or nodes
  each starts with.
- `shards`: Replace each sharded service or store by its shards, and add what routes requests to them and moves their
  data.
- `workloads`: Resolve the `workload` of traffic classes.
"""
