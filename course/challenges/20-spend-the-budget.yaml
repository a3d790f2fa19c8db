title: Spend the error budget
topic: availability
difficulty: medium
task: >-
  A route planner must be available for 99.9 % of the requests in 30 days. Each request needs the services tokens and
  routes. It also fetches ads from another company, which users can do without. An instance of tokens crashes every 15
  days for 25 min, and one of routes every 60 days for 50 min. ads hangs every 10 days for 20 min. Users wait
  at most 1 s
goal: availability >= 99.9% and p50 < 100ms
budget: cost < 450
may_change:
  - services.tokens.instances=1..6
  - services.routes.instances=1..6
  - services.web.calls.tokens.retry
  - services.web.calls.routes.retry
  - services.web.calls.ads.retry
  - services.web.calls.ads.timeout
  - services.web.steps.2.optional=[false, true]
prediction:
  question: Each service has one instance, and no call is retried. What share of the requests fails over the years?
  metric: errors
  explanation: >-
    Every request needs all three, so their downtimes add up: 50 + 25 + 60 = 135 min of the 43,200 in 30 days. That is
    three times the budget of 43 min
hints:
  - Compute the minutes a month of each fault, and the price of removing them. Which fault fits into the budget?
  - A spare helps only if a failed call is retried there. You cannot buy one for ads, but is its answer needed?
  - An optional call that hangs still makes its request miss the users' timeout of 1 s
  - Try two instances of tokens with a retry on another server, and an optional call of ads with a timeout of 150ms
explanation: >-
  The budget of 43 min can pay for the 25 min of routes, whose spare is expensive. It cannot pay for either of the
  others. A spare with a retry removes the 50 min of tokens. ads has no spare, so a request must do without it:
  that call is optional, and times out before the user does
scenario: |
  run: {duration: 30s, warmup: 2s}
  prices: {core: 30/month}
  services:
    web:
      instances: 1
      cores: 1
      steps: [{call: tokens}, {call: routes}, {call: ads, optional: false}]
      calls:
        tokens: {timeout: 200ms, retry: none}
        routes: {timeout: 200ms, retry: none}
        ads: {timeout: 5s, retry: none}
    tokens: {instances: 1, cores: 1, cpu: 2ms}
    routes: {instances: 1, cores: 10, cpu: 30ms}
    ads: {provider: true, io: 10ms}
  traffic:
    users: {to: web, arrivals: poisson(10/s), timeout: 1s, slo: {availability: 99.9%, per: 30d}}
  failures:
    tokens crashes: {crash: tokens-*, mtbf: exponential(15d), mttr: 25min}
    routes crashes: {crash: routes-*, mtbf: exponential(60d), mttr: 50min}
    ads hangs: {pause: ads, mtbf: exponential(10d), mttr: 20min}
