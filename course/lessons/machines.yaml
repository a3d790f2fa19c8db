title: Instances share the cores of their machines
run: {duration: 40s, warmup: 2s, window: 1s, replications: 4}
nodes:
  app: {count: 2, zones: [a], cores: 2}
services:
  web: {nodes: app, instances: 2, cpu: 20ms}
traffic:
  users: {to: web, arrivals: poisson(120/s)}
variants:
  two_instances: {}
  busy: {traffic.users.arrivals: poisson(180/s)}
  busy_six_instances: {traffic.users.arrivals: poisson(180/s), services.web.instances: 6}
  busy_three_machines: {traffic.users.arrivals: poisson(180/s), services.web.instances: 6, nodes.app.count: 3}
  neighbor:
    services.video: {nodes: app, instances: 2, cpu: 500ms}
    traffic.uploads: &uploads {to: video, arrivals: {spike: {base: 0/s, peak: 16/s, at: 10s, for: 2s}}}
  limited:
    services.video: {nodes: app, instances: 2, cpu: 500ms, cores: {request: 0.5, limit: 0.5}}
    traffic.uploads: *uploads
  own_machine:
    nodes.batch: {zones: [a], cores: 2}
    services.video: {nodes: batch, cpu: 500ms}
    traffic.uploads: *uploads
