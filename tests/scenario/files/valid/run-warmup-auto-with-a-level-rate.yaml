# resolves: m.run.warmup_auto
scenario: s
run: {warmup: auto, duration: 1min}
services:
  api: {cpu: 5ms}
traffic:
  stairs: {to: api, arrivals: {steps: [{at: 0s, rate: 9/s}, {at: 10s, rate: 9/s}]}}
  bursts: {to: api, arrivals: {mmpp: [{rate: 1/s, for: 1s}, {rate: 9/s, for: 1s}]}}
