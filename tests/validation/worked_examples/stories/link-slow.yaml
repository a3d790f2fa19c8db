story: A link's latency is three times as long, its bandwidth a tenth
because: >
  1250 B at 1 Mbit/s take 10 ms; at a tenth 100 ms. From a to b: SYN 30 ms (no bytes); the request 100 ms and 30 ms.
  The answer takes 10 ms and 10 ms.
scenario:
  network: {between: [{zones: [a, b], latency: 10ms, bandwidth: 1Mbps}]}
  services: {api: {request: 1250B, response: 1250B}}
  failures: {f: {at: 500ms, link_slow: {from: a, to: b}, latency_factor: 3, bandwidth_factor: 0.1, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.04  a connection to api-1 is open
  1.17  api-1 gets a request
  1.27  api-1 ends one: ok
  1.29  users #0 has ok
