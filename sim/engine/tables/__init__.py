"""Access the kernel's tables.

- `lowered`: The kernel's tables for one replication, with the names of their rows.
- `devices`: Instance rows that are not services: disks, and noisy neighbours that take cores away.
- `network`: The network in the kernel's tables: links, routes and transports.
- `subnets`: Put the hosts of a model on their subnets.
- `bandwidths`: Write the bandwidths of links and network interfaces into the kernel's tables.
- `connection_rows`: Access the kernel's connection tables: read the peak numbers of open connections, and add DNS
  resolvers.
- `call_filters`: The order of a call's filters, and the shares of the zones.
- `histograms`: Allocate the latency histograms, and read them after a run.
- `columns`: Fast access from Python to single values in the kernel's tables.
"""
