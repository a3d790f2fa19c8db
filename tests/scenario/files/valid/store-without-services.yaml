# resolves: source("users").targets[0].service == "kv"
# resolves: names(m.services) == ["kv"]
scenario: s
nodes: {db: {count: 3}}
stores: {kv: {etcd: {nodes: db}}}
traffic: {users: {to: kv.put, arrivals: poisson(10/s)}}
run: {duration: 10s}
