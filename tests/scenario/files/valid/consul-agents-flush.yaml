# An agent writes down what is registered at its node, on the disk of that node.
# resolves: service("consul-agent").instances[0].node == "app-1"
scenario: s
run: {duration: 20s}
nodes:
  app: {count: 2, disk: {fsync: 5ms}}
  control: {count: 3, disk: {fsync: 5ms}}
registry: {consul: {nodes: control}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms}
  web: {instances: 1, steps: [{call: api}]}
traffic:
  users: {to: web, arrivals: poisson(10/s)}
