title: Photos cross a link of 100 Mbit/s
run: {duration: 30s, warmup: 0s, window: 1s, replications: 4}
network: {across_zones: {latency: 1ms, bandwidth: 100Mbps}}
nodes:
  front: {zones: [city]}
  store: {count: 2, zones: [remote]}
services:
  web: {nodes: front, steps: [{call: photos.get}]}
  photos:
    nodes: store
    instances: 2
    endpoints:
      get: {response: 500kB, steps: [{cpu: 5ms}]}
      put: {request: 500kB, steps: [{cpu: 5ms}]}
traffic:
  viewers: {to: web, from: {zone: city}, arrivals: constant(30/s)}
variants:
  quiet: {traffic.viewers.arrivals: constant(20/s)}
  full: {}
  more_servers: {nodes.store.count: 4, services.photos.instances: 4}
  small_photos: {services.photos.endpoints.get.response: 250kB}
  wide_link: {network.across_zones.bandwidth: 200Mbps}
  both_ways:
    traffic.viewers.arrivals: constant(20/s)
    traffic.uploaders: {to: photos.put, from: {zone: city}, arrivals: constant(20/s)}
