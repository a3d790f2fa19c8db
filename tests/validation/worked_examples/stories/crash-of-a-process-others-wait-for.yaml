story: The one connection is reset, and somebody waits for it
because: >
  With one connection at most, #1 waits for #0's. The process is killed at 1.08, and up again at once; the reset comes at 1.09,
  and #1 dials.
requests: [1, 1.05]
scenario:
  network: {transport: {tcp: {max_connections: 1}}}
  failures: {f: {at: 1080ms, restart: api-1, for: 1ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.05  users #1 asks api-1
  1.08  api-1 ends one: killed
  1.09  a connection to api-1 is left
  1.09  users #0 has reset
  1.09  a connection to api-1 is dialled
  1.11  a connection to api-1 is open
  1.12  api-1 gets a request
  1.22  api-1 ends one: ok
  1.23  users #1 has ok
