story: A link with a bandwidth sends one message after the other
because: >
  1250 B at 1 Mbit/s take 10 ms. The second request, of 1.005, waits for the link until 1.01, and is there at 1.03. The answers, of a byte, take 8 µs.
requests: [1, 1.005]
scenario:
  network: {transport: udp, between: [{zones: [a, b], latency: 10ms, bandwidth: 1Mbps, sharing: first_come}]}
  services: {api: {request: 1250B, response: 1B}}
trace: |
  1     users #0 asks api-1
  1.005 users #1 asks api-1
  1.02  api-1 gets a request
  1.03  api-1 gets a request
  1.12  api-1 ends one: ok
  1.13  api-1 ends one: ok
  1.130008  users #0 has ok
  1.140008  users #1 has ok
