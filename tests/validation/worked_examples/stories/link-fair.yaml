story: A link shared fairly does not interleave messages that fit into one packet
because: >
  1250 B at 1 Mbit/s take 10 ms. The request of 1.005 waits in the buffer until 1.01, is sent at 1.02, and is there 10 ms
  later. The answers, of a byte, take 8 µs.
requests: [1, 1.005]
scenario:
  network: {transport: udp, between: [{zones: [a, b], latency: 10ms, bandwidth: 1Mbps, sharing: fair}]}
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
