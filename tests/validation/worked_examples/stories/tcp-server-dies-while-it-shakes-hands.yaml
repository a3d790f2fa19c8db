story: The SYN-ACK is lost, and then its sender dies
because: >
  Nothing from b to a passes in [0.5, 1.2): the SYN-ACK of 1.01 is lost. The host dies at 1.1 and is back at 1.9, without a
  memory of the SYN. The client sends its SYN again a second after the first one (at 2, and the answer is there at 2.02; the
  simulator has one timer for SYN and SYN-ACK, which strikes at 2.01).
scenario:
  failures:
    f: {at: 500ms, partition: {from: {zone: b}, to: {zone: a}}, for: 700ms}
    g: {at: 1100ms, crash: app-1, for: 800ms}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  2.03  a connection to api-1 is open
  2.04  api-1 gets a request
  2.14  api-1 ends one: ok
  2.15  users #0 has ok
