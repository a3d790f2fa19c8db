story: With many streams (HTTP/2), requests share one connection
because: >
  The second request comes while the connection is dialled, and leaves with the first, at 1.02 as well.
requests: [0.01, 0.02]
scenario:
  network: {transport: grpc-go@1.60}
trace: |
  0.01  users #0 asks api-1
  0.01  a connection to api-1 is dialled
  0.02  users #1 asks api-1
  0.03  a connection to api-1 is open
  0.04  api-1 gets a request
  0.04  api-1 gets a request
  0.14  api-1 ends one: ok
  0.14  api-1 ends one: ok
  0.15  users #0 has ok
  0.15  users #1 has ok
