# yaml-language-server: $schema=../../scenarios/schema.json
# Clients that write without a break to a database whose disks flush in 10 ms; see the README beside this.
scenario: postgres
run: {duration: 12s, warmup: 2s, replications: 1, drain: 0s}
nodes: {db: {count: 2, cores: 2, disk: {fsync: 10ms}}}
network: {same_zone: {latency: exponential(50us)}}
stores: {orders: {postgres@17: {nodes: db}}}
traffic: {clients: {to: orders.write, from: {zone: default}, arrivals: {closed: {users: 1, think: 0s}}}}
