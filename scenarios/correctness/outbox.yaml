# yaml-language-server: $schema=../schema.json
scenario: outbox
title: A dual write loses events; an outbox repeats them
question: >-
  A shop commits an order, and 50 ms later publishes the event that has it shipped. Its process crashes every 10 s or
  so. How many orders are never shipped, and what does a transactional outbox cost?
predict: >-
  At 200 orders a second, how many are between the commit and the event at any moment? With an outbox, a relay in the
  same process publishes the committed rows and then saves its position. What if it crashes between the two?
look_at: >-
  Look at the partial effects, the duplicates and the time until consistent. Each crash leaves 200/s × 50 ms = 10 orders
  unshipped. The outbox loses none, but ships some twice unless the consumer has a key. Polling every second adds about
  half a second; following the database's log does not.
judge_by: violations

run: {duration: 2min, warmup: 5s, replications: 6, long_run: none}   # the crashes are a stress test
network: {same_zone: {latency: 0.5ms}}
stores:
  db: {postgres@17: {replicas: 0}}
  events: {rabbitmq: {queues: {orders: {}}}}
services:
  shop:
    endpoints:
      buy: [{transaction: {store: db, steps: [{effect: order}]}}, {io: 50ms}, {publish: events.orders}]
  shipping:
    instances: 2
    consume: {events.orders: {prefetch: 20}}
    steps: [{transaction: {store: db, steps: [{effect: ship}]}}]
traffic:
  buyers: {to: shop.buy, arrivals: poisson(200/s)}
failures:
  the shop crashes: {crash: shop-1, mtbf: 10s, mttr: 100ms}
effects: {at_most_once: [ship], all_or_none: [order, ship]}

variants:
  dual_write: {}
  outbox:
    services:
      shop: &polling
        endpoints:
          buy: &buy [{transaction: {store: db, steps: [{effect: order}, {outbox: shop.relay}]}}, {io: 50ms}]
          relay: [{relay: {store: db, every: 1s, steps: [{publish: events.orders}]}}]
  outbox_and_key:
    services:
      shop: *polling
      shipping: &keyed {steps: [{idempotent: {store: db, steps: [{effect: ship}]}}]}
  log_tailing_and_key:
    services:
      shop: {endpoints: {buy: *buy, relay: [{relay: {store: db, mode: tail, steps: [{publish: events.orders}]}}]}}
      shipping: *keyed

expect:
  - {variant: dual_write, that: partial > 50}
  - {variant: outbox, that: partial <= 0}
  - {variant: outbox, that: duplicates > 10}
  - {variant: outbox_and_key, that: violations <= 0}
  - {variant: log_tailing_and_key, that: consistent_mean < 100ms}
