# Rows on their way from Kafka to a database, one by one. `benchmarks.speedup` compares that with batches.
scenario: rows
run: {duration: 60s, warmup: 5s}
stores: {log: {kafka: {topics: {rows: {partitions: 12}}}}}
services:
  writer: {instances: 3, consume: {log.rows: {consumers: 4}}, steps: [{cpu: 10us}, {call: db}]}
  db: {cores: 4, cpu: 100us}
traffic: {devices: {to: log.rows, arrivals: poisson(10000/s)}}
