# Three members of etcd, whose messages are delayed by 20, 50 and 100 ms. See measure_geography.py.
scenario: etcd-placement
run: {duration: 20s, warmup: 2s}
network:
  between:
    - {from: a, to: b, latency: 20ms}
    - {from: a, to: c, latency: 20ms}
    - {from: b, to: a, latency: 50ms}
    - {from: b, to: c, latency: 50ms}
    - {from: c, to: a, latency: 100ms}
    - {from: c, to: b, latency: 100ms}
nodes: {host: {count: 3, zones: [a, b, c]}}
stores: {kv: {etcd@3.4: {nodes: host, leader_zone: a, election: 2s}}}
traffic:
  writer: {to: kv.put, from: {zone: a}, locality: envoy, arrivals: {closed: {users: 1, think: 50ms}}}
