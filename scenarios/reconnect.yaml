# yaml-language-server: $schema=schema.json
scenario: reconnect
title: 100,000 devices reconnect at once
question: A network is back, and 100,000 devices connect again within a second. How long until all are connected?
predict: >-
  The gateway accepts 2,000 connections a second, so it needs at least 50 s. A device times out after 10 s and retries.
  What does the gateway do after these 10 s? Does it help if devices back off longer before they retry?
look_at: >-
  Look at availability: only 20,000 devices connect, those whose turn comes within 10 s. The others time out, but their
  requests still wait in the queue. So the gateway keeps serving devices that have already left. Longer backoff does not
  help, because the old requests are still queued. A queue of 10,000 requests (5 s of work) does: the gateway rejects
  the others at once, and all are connected after little more than a minute.

run: {duration: 2min, warmup: 0s, drain: 10s, replications: 2, seed: 6, max_in_flight: 200k}

services:
  gateway: {cores: 4, concurrency: {threads: {workers: 4}}, cpu: 2ms}

traffic:
  devices:
    to: gateway
    arrivals: {steps: [{at: 0s, rate: 100k/s}, {at: 1s, rate: 0/s}]}
    timeout: 10s
    retry: {attempts: 30, backoff: {initial: 1s, factor: 1, max: 1s, jitter: none}}

variants:
  at_once: {}
  longer_waits: {traffic: {devices: {retry: {backoff: {initial: 4s, factor: 2, max: 60s, jitter: full}}}}}
  short_queue:
    services: {gateway: {concurrency: {threads: {workers: 4, queue: 10k}}}}
    traffic: {devices: {retry: {backoff: {initial: 4s, factor: 2, max: 60s, jitter: full}}}}

expect:
  - {variant: at_once, that: availability < 21%}
  - {variant: longer_waits, that: availability < 21%}
  - {variant: short_queue, that: availability > 99%}
