story: TLS 1.3 takes one round trip more
because: >
  SYN and SYN-ACK take 20 ms, ClientHello and ServerHello 20 ms; then the request leaves.
scenario:
  network: {transport: {tcp: {tls: true}}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.04  a connection to api-1 is open
  1.05  api-1 gets a request
  1.15  api-1 ends one: ok
  1.16  users #0 has ok
