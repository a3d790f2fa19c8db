# expect: 7: variants.other.services.api.concurrency: got a mapping with the key event_loop; must be goroutines | event_loop | {threads: {workers: 64, queue: 128}}; write e.g. concurrency: event_loop
scenario: s
services: {api: {cpu: 5ms, concurrency: {threads: {workers: 4}}}}
traffic: {users: {to: api, arrivals: poisson(9/s)}}
variants:
  plain: {}
  other: {services: {api: {concurrency: {event_loop: {}}}}}
