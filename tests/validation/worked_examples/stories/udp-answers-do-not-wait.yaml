story: Datagrams do not wait for each other
because: >
  #0's answer, of 1.11, is lost in the cut of [1.105, 1.115) and never sent again; #1's is there at 1.15.
requests: [1, 1.03]
scenario:
  network: {transport: udp}
  traffic: {users: {timeout: 1s}}
  failures: {f: {at: 1105ms, partition: {from: {zone: b}, to: {zone: a}}, for: 10ms}}
trace: |
  1     users #0 asks api-1
  1.01  api-1 gets a request
  1.03  users #1 asks api-1
  1.04  api-1 gets a request
  1.11  api-1 ends one: ok
  1.14  api-1 ends one: ok
  1.15  users #1 has ok
  2     users #0 has timeout
