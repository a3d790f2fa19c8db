# yaml-language-server: $schema=../schema.json
# Source: https://github.com/kubernetes/ingress-nginx/pull/5671. The sizes and times are ours.
scenario: probes-under-load
title: Probes fail under load, so servers are restarted, so the others get more
question: Four servers run 5 % over capacity for 90 s. Their probes time out after 1 s. How long is the outage?
predict: Without any probe, requests would be some seconds late for a while. Can probes make that worse?
look_at: >-
  Probes wait in the same queue as users, so a busy server looks dead. The readiness probe removes it, and the others
  get its load. The liveness probe restarts it, and it comes back cold and slow, to fail again: the outage goes on long
  after the peak. A 5 s timeout and a failure threshold of 6 leave busy servers alone.
run: {duration: 10min, warmup: 30s, replications: 5, window: 5s}
registry: {kubernetes: {period: 10s, timeout: 1s, failures: 3}}     # the readiness probe
services:
  web:
    instances: 4
    concurrency: event_loop
    cpu: exponential(10ms)
    start: {boot: 10s, warm_up: {for: 30s, speed: 0.5}}
    liveness_probe: {period: 10s, timeout: 1s, failures: 3}
traffic: {users: {to: web, arrivals: {spike: {base: 330/s, peak: 420/s, at: 2min, for: 90s}}, timeout: 10s}}
variants:
  default_probes: {}
  # Without a liveness probe nothing restarts, so start would have no effect.
  readiness_only: {services: {web: {liveness_probe: null, start: null}}}
  # The longer timeout alone is enough at this load; the higher threshold is a further margin.
  patient: {registry: {kubernetes: {timeout: 5s, failures: 6}}, services: {web: {liveness_probe: {timeout: 5s, failures: 6}}}}
expect:
  - {variant: default_probes, that: availability < 50%, after: 6min}
  - {variant: default_probes, that: restarts > 10}
  - {variant: readiness_only, that: availability < 98%}
  - {variant: patient, that: availability > 99.5% and restarts < 1}
