scenario: etcd-lease
title: etcd 3.4.23 on one machine over loopback; a lease of 5 s, kept alive until its owner is killed
run: {duration: 30s, warmup: 0s, drain: 1s, window: 30s, replications: 1}
nodes:
  machine: {}
network: {same_node: {latency: 30us}}
registry: {etcd@3.4: {members: 1, nodes: machine, lease: 5s}}
services:
  watcher: {nodes: machine, registry: static, steps: [{call: owner}]}
  owner: {nodes: machine, instances: 45, cpu: 1ms}
traffic:
  nobody: {to: watcher, arrivals: constant(0.01/s)}
