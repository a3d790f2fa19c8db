"""Resolve what services do: steps, calls and queues.

- `endpoints`: The endpoints that services declare, and the references to them.
- `calls`: Resolve the policy of each call from the layers that apply to it, by precedence.
- `client_profiles`: Find the profile whose call policy applies to a call.
- `written_policies`: Find where the policy keys of a call are written, for controls, fixes and lint.
- `caller_scope`: Resolve the steps of one caller: its calls, with their endpoints and policies.
- `cached_blocks`: Resolve the step `cached`. `refills`: How caches with a given hit ratio refill.
- `process_pools`: Add up the pools of the processes of an instance.
- `origins`: Resolve the keys `origin` and `hits` of a service, which answers a known share of its requests itself.
- `forwarded_sizes`: Give the endpoints of a proxy the sizes of the endpoints that they call.
- `channels`: Resolve Go-style channels inside the instances of a service, and the workers that range over them.
- `queues`: Resolve the `consume` key of services, and connect brokers to their consumers.
- `retry_servers`: Which server a retry goes to, and the retries that have no server left to try.
- `jobs`: Resolve the kinds of job in each queue, and check that batches can run their steps.
- `elections`: Resolve leader election for services with `leader_elected`.
- `cycles`: Detect endless recursion: cycles of calls that every request makes.
- `localities`: Check whether locality policies and reserve nodes have any effect.
- `keys`: Resolve the keys `by` and `table` of steps.
- `processes`: Resolve the steps that run the code of a `process`, and the calls that this code may make.
- `server_cpu`: Resolve the key `server_cpu` of calls, and check that each callee has one CPU time that it can replace.
- `regions`: Resolve the steps that name a store with `per: region`, once for each region in which their service runs.
- `shards`: Resolve the steps that name a sharded service or store, once for each shard.
"""
