# Redis 7.0.15 with three sentinels on one machine, whose primary is killed. The latency is that of loopback; a small
# file on a virtual disk with ext4 is flushed in 4 ms (median of 60 fsyncs of 2 kB).
scenario: sentinel
run: {duration: 7s, warmup: 0s, drain: 1s, window: 7s, seed: 1}
nodes: {box: {count: 1, disk: {fsync: 4ms}}}
network: {same_node: {latency: 50us}}
services: {api: {nodes: box, cpu: 1ms}}
registry: {redis@7.0: {nodes: box, sentinels: 3, quorum: 2, down_after: 2s, failover_timeout: 20s}}
traffic: {users: {to: api, arrivals: constant(1/s)}}
failures: {primary dies: {at: 1s, crash: redis-1}}
