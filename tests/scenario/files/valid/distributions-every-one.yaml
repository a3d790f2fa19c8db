# resolves: {type(step.work).name for step in steps('api')} == set(distributions.DISTRIBUTIONS)
# resolves: [step.work.mean() for step in steps('api')[:14]] == [approx(0.002)] * 14
scenario: s
services:
  api:
    steps:
      - {cpu: {constant: 2ms}}
      - {cpu: {exponential: {mean: 2ms}}}
      - {cpu: {uniform: {low: 1ms, high: 3ms}}}
      - {cpu: {normal: {mean: 2ms, sd: 1ms}}}
      - {cpu: {lognormal: {mean: 2ms, cv: 150%}}}
      - {cpu: {gamma: {mean: 2ms, cv: 0.5}}}
      - {cpu: {erlang: {mean: 2ms, stages: 3}}}
      - {cpu: {weibull: {mean: 2ms, shape: 0.7}}}
      - {cpu: {pareto: {mean: 2ms, shape: 2.5}}}
      - {cpu: {hyperexponential: {mean: 2ms, cv: 2}}}
      - {cpu: {bimodal: {low: 1ms, high: 11ms, share: 10%}}}
      - {cpu: {shifted: {of: constant(3ms), plus: -1ms}}}
      - {cpu: {scaled: {of: {mixture: [{weight: 100%, of: 1ms}]}, times: 2}}}
      - {cpu: {mixture: [{weight: 50%, of: 1ms}, {weight: 50%, of: exponential(3ms)}]}}
      - {cpu: {pareto: {minimum: 1ms, shape: 3}}}
      - {cpu: {hyperexponential: {probabilities: [50%, 50%], means: [1ms, 3ms]}}}
      - {cpu: {empirical: {values: [1ms, 3ms]}}}
      - {cpu: {replay: {values: [1ms, 3ms]}}}
      - {cpu: {p50: 2ms, p99: 9ms}}
      - {cpu: {buckets: {1ms: 5, 3ms: 9, inf: 10}}}
traffic:
  users: {to: api, arrivals: poisson(9/s)}
