# Right: 60 pollers fire together and queue at a server that is 20 % busy.
scenario: convoy
run: {duration: 1min, warmup: 5s, replications: 3}
services: {api: {concurrency: {threads: {workers: 1}}, cpu: 15ms}}
traffic: {pollers: {to: api, arrivals: {every: {period: 5s, requests: 60, within: 10ms}}, slo: {latency: 200ms}}}
variants:
  planted: {}
  cured: {traffic: {pollers: {arrivals: {every: {within: 5s}}}}}
