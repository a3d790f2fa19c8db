# Expected: a change of the design (partitioner, own topic); "still queued at the end"; a p99 for each consumer group.
scenario: fix-changes-the-customers
run: {duration: 30s, replications: 2}
stores: {bus: {kafka: {topics: {messages: {partitions: 16}}}}}
services:
  api: {steps: [{publish: bus.messages}]}
  fanout: {instances: 4, io: 1ms, consume: {bus.messages: {consumers: 4}}}
  pusher: {instances: 4, io: 45ms, consume: {bus.messages: {consumers: 4}}}
traffic: {send: {to: api, arrivals: poisson(250/s), key: zipf(100)}}
expect: [send.done_p99 < 500ms]
