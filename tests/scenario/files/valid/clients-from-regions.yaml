# resolves: source("users").regions == (("eu", 0.7), ("us", 0.3))
# resolves: m.directories[0].kind == "dns" and m.directories[0].services == ("api",)
# resolves: [node.reserve for node in m.nodes][:3] == [False, False, True]
scenario: s
nodes: {app: {count: 2, zones: [a, b]}, last: {zones: [b], reserve: true}}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 40ms}}
services: {api: {nodes: [app, last], instances: 3, cpu: 5ms}}
traffic:
  users: {to: api, from: {region: {eu: 70%, us: 30%}}, arrivals: poisson(100/s)}
  staff: {to: api, from: {region: us}, locality: {envoy: {panic: 20%}}, arrivals: poisson(1/s)}
