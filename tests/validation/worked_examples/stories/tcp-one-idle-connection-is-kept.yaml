story: One idle connection is kept, the other one closed
because: >
  Two requests overlap and dial two connections. The first to be idle, at 0.15, is kept; the second, at 0.16, is one too many.
requests: [0.01, 0.02]
scenario:
  network: {transport: {tcp: {max_idle: 1}}}
trace: |
  0.01  users #0 asks api-1
  0.01  a connection to api-1 is dialled
  0.02  users #1 asks api-1
  0.02  a connection to api-1 is dialled
  0.03  a connection to api-1 is open
  0.04  a connection to api-1 is open
  0.04  api-1 gets a request
  0.05  api-1 gets a request
  0.14  api-1 ends one: ok
  0.15  api-1 ends one: ok
  0.15  users #0 has ok
  0.16  users #1 has ok
  0.16  a connection to api-1 is left
