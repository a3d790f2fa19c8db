story: A link shared fairly sends messages at the same time, each more slowly
because: >
  1250 B at 1 Mbit/s take 10 ms. From 1.005 on two share: #0 has 5 ms left and takes 10 ms for them; then #1 has 5 ms left,
  which it takes alone: sent at 1.015 and 1.02, there 10 ms later. The answers, of a byte, take 8 µs.
requests: [1, 1.005]
scenario:
  network: {transport: udp, between: [{zones: [a, b], latency: 10ms, bandwidth: 1Mbps, sharing: fair}]}
  services: {api: {request: 1250B, response: 1B}}
trace: |
  1     users #0 asks api-1
  1.005 users #1 asks api-1
  1.025 api-1 gets a request
  1.03  api-1 gets a request
  1.125 api-1 ends one: ok
  1.13  api-1 ends one: ok
  1.135008  users #0 has ok
  1.140008  users #1 has ok
