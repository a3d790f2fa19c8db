title: A shop with an objective of 99.9 %
run: {duration: 40s, warmup: 0s, window: 1s, replications: 2}
nodes:
  app: {count: 3, zones: [a]}
services:
  shop: {nodes: app, instances: 3, cpu: 5ms}
traffic:
  users: {to: shop, arrivals: constant(18/s), timeout: 200ms, slo: {availability: 99.9%, per: 30d}}
failures:
  machines: {crash: app-*, mtbf: exponential(30d), mttr: 1h}
# The random faults give the figures. A short run meets none, so most variants also schedule one for their picture.
variants:
  calm: {}
  three_machines: &crash
    failures.a sample outage: {at: 10s, crash: app-1, for: 20s}
  six_machines: {<<: *crash, nodes.app.count: 6, services.shop.instances: 6}
  retry: {<<: *crash, traffic.users.retry: &retry {attempts: 2, server: another}}
  one_zone:
    traffic.users.retry: *retry
    failures.zones: {outage: {zone: a}, mtbf: exponential(180d), mttr: 4h}
    failures.releases: &releases {errors: shop, mtbf: exponential(10d), mttr: 10min}
    failures.a sample outage: &outage {at: 10s, outage: {zone: a}, for: 20s}
  three_zones: &three_zones
    nodes.app.zones: [a, b, c]
    traffic.users.retry: *retry
    failures.zones: {outage: [{zone: a}, {zone: b}, {zone: c}], mtbf: exponential(180d), mttr: 4h}
    failures.releases: *releases
    failures.a sample outage: *outage
  fast_rollback:
    <<: *three_zones
    failures.releases: {errors: shop, mtbf: exponential(10d), mttr: 2min}
