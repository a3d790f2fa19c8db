story: A datagram that is lost is lost
because: >
  The cut is in [1.9, 2.05): of the request of 2 nobody hears again. That of 2.1 is answered.
requests: [1, 2, 2.1]
scenario:
  network: {transport: udp}
  traffic: {users: {timeout: 500ms}}
  failures: {f: {at: 1900ms, partition: [{zone: a}, {zone: b}], for: 150ms}}
trace: |
  1     users #0 asks api-1
  1.01  api-1 gets a request
  1.11  api-1 ends one: ok
  1.12  users #0 has ok
  2     users #1 asks api-1
  2.1   users #2 asks api-1
  2.11  api-1 gets a request
  2.21  api-1 ends one: ok
  2.22  users #2 has ok
  2.5   users #1 has timeout
