story: All messages to zone b are lost for a while
because: >
  With a loss of 100 % from a to b, SYNs leave at 1, 2 and 3; the loss ends at 2.5.
scenario:
  failures: {f: {at: 500ms, loss: 100%, to: {zone: b}, for: 2s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  3.02  a connection to api-1 is open
  3.03  api-1 gets a request
  3.13  api-1 ends one: ok
  3.14  users #0 has ok
