# yaml-language-server: $schema=../schema.json
scenario: backup
title: A backup on the link that users need
question: A backup of 200 MB fills a link of 100 Mbit/s for 16 s. What happens to the small calls that share this link?
predict: >-
  Users make 50 small calls a second, which take 3 ms and time out after 1 s. The link has a buffer of 250 kB. Do the
  calls wait for the backup to end? Does a larger buffer help them?
look_at: >-
  Look at the users' latency during the backup. A call waits only for the bytes in the link's buffer, and so none fails.
  The backup keeps that buffer nearly full, and 250 kB at 100 Mbit/s take 20 ms. A buffer of 1.5 MB makes the wait up to
  120 ms, and the backup is no faster (bufferbloat). A backup that is limited to 80 Mbit/s leaves the buffer empty, and
  takes 20 s.
judge_by: p99

run: {duration: 40s, warmup: 2s, window: 1s, replications: 3}

nodes: {office: {zones: [office]}}

network:
  across_zones: {latency: 1ms, bandwidth: 100Mbps, buffer: 250kB}

services:
  api: {zone: remote, io: 1ms, request: 1kB, response: 1kB}
  archive: {zone: remote, io: 1ms, request: 200MB}

traffic:
  users: {to: api, from: {zone: office}, arrivals: poisson(50/s), timeout: 1s}
  backup: {to: archive, from: {zone: office}, arrivals: {once: 10s}}

variants:
  full_speed: {}
  large_buffer: {network.across_zones.buffer: 1.5MB}
  rate_limited: {traffic.backup.bandwidth: 80Mbps}

expect:
  - {variant: full_speed, that: users.errors < 1% and users.p99 > 15ms and users.p99 < 25ms}
  - {variant: large_buffer, that: users.p99 > 90ms and users.p99 < 125ms}
  - {variant: rate_limited, that: users.p99 < 5ms}
  - {variant: rate_limited, that: backup.mean < 21s}
