story: With one connection at most, the second request waits for the first one's answer
because: >
  A request each 50 ms from 0.05 on. The first one's answer is there at 0.05 + 0.14; then the second leaves, at 0.19 + 0.12
  the third. Each holds the connection for 120 ms.
requests: [0.05, 0.1, 0.15]
scenario:
  network: {transport: {tcp: {max_connections: 1}}}
trace: |
  0.05  users #0 asks api-1
  0.05  a connection to api-1 is dialled
  0.07  a connection to api-1 is open
  0.08  api-1 gets a request
  0.1   users #1 asks api-1
  0.15  users #2 asks api-1
  0.18  api-1 ends one: ok
  0.19  users #0 has ok
  0.2   api-1 gets a request
  0.3   api-1 ends one: ok
  0.31  users #1 has ok
  0.32  api-1 gets a request
  0.42  api-1 ends one: ok
  0.43  users #2 has ok
