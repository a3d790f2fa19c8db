"""Resolve nodes and networks, and place the instances.

- `placement`: Create the nodes of each group, and place the instances of services on them.
- `regions`: Decide in which region and zone each instance runs, for services and stores that are placed by region.
- `unplaced_parts`: Give the parts that a file does not place a position that a real system could have.
- `start_slots`: Plan the switched-off instances ("slots") as which the scheduler can start pods.
- `sites`: The locations of nodes and clients, and the network between them: zones and racks, or the vertices of a
  graph.
- `network`: Resolve a network of zones and racks into sites and the links between them.
- `link_classes`: What a link inherits from the nearer class of links, or from the link that it overrides.
- `trunks`: Let the pairs of zones of two regions share the bandwidth between these regions.
- `vertices`: Resolve a network that is a graph: assign vertices to nodes, and check that every caller can reach its
  callees.
- `user_latency`: Give the clients of each traffic class with `latency` a site of their own.
- `resources`: Validate the use of disks, memory and clocks by services against what their nodes have.
- `billing`: Resolve the `Billing` of a model: its node groups, its providers, and the prices that apply to each.
- `usage_prices`: Resolve the prices of requests, traffic, egress and storage, and name those that are missing.
- `distances`: Latencies between zones from `network.matrix` and `network.locations`.
- `matrix_notes`: Notes on `network.matrix`: how its table was read, and which of the scenario's places it lacks.
"""
