# A parcel service on Kubernetes in two regions, in front of a monolith and a rate-limited carrier.
# Stand-ins: PostgreSQL for Oracle; Kafka, consumers, booking endpoints and traffic are written once for each region.
scenario: parcel
run: {duration: 60s, warmup: 10s, replications: 3}
network:
  regions: {east: [east-a, east-b], west: [west-a, west-b]}
  across_zones: {latency: 0.5ms}
  across_regions: {latency: 35ms, bandwidth: 200Mbps}
registry: kubernetes
stores:
  oracle: {postgres: {primary: east, replicas: [east], cores: 16, read_cpu: 5ms, write_cpu: 5ms}}
  events-east: {kafka: {region: east, topics: {bookings: {partitions: 12}}}}
  events-west: {kafka: {region: west, topics: {bookings: {partitions: 12}}}}
services:
  gateway:
    profile: envoy
    instances: {east: 2, west: 2}
    registry: {dns: {ttl: 60s}}
    endpoints:
      lookup: [{call: shipments.lookup}]
      book_east: [{call: shipments.book_east}]
      book_west: [{call: shipments.book_west}]
    calls: {shipments: {locality: envoy}}
  shipments:
    instances: {east: 4, west: 4}
    cores: 1
    concurrency: {threads: {workers: 50}}
    autoscale: {kubernetes: {min: 8, max: 24, cpu: 60%}}
    endpoints:
      lookup: [{cpu: exponential(10ms)}, {call: monolith.read}]
      book_east: [{cpu: exponential(10ms)}, {call: carrier}, {call: monolith.write}, {publish: events-east.bookings}]
      book_west: [{cpu: exponential(10ms)}, {call: carrier}, {call: monolith.write}, {publish: events-west.bookings}]
  monolith:
    region: east
    instances: 2
    cores: 8
    registry: none
    concurrency: {threads: {workers: 50}}
    response: 20kB
    endpoints:
      read: [{cpu: exponential(15ms)}, {call: oracle.read}]
      write: [{cpu: exponential(15ms)}, {call: oracle.write}]
  carrier: {provider: true, io: {p50: 300ms, p99: 900ms}, limit: {token_bucket: {rate: 100/s, burst: 100}}}
  labels-east: {region: east, instances: 4, io: 40ms, consume: {events-east.bookings: {}}}
  labels-west: {region: west, instances: 4, io: 40ms, consume: {events-west.bookings: {}}}
defaults: {traffic: {timeout: 10s}}
traffic:
  lookups: {to: gateway.lookup, from: {region: {east: 50%, west: 50%}}, arrivals: poisson(210/s)}
  book_east: {to: gateway.book_east, from: {region: east}, arrivals: poisson(45/s)}
  book_west: {to: gateway.book_west, from: {region: west}, arrivals: poisson(45/s)}
