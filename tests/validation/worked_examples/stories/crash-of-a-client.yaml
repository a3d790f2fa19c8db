story: A process dies that had dialled another one
because: >
  web-1 takes the request at 1.03 and dials api-1 behind a cut: its SYN of 1.03 is lost. It crashes at 1.1 (its caller has
  the reset at 1.11) and is back at 1.5. The next request comes over a new connection, at 2.03, and web-1 dials anew; the dial
  of its earlier life, repeated at 2.03 as well, serves nobody. (Both open at 2.05.)
requests: [1, 2]
scenario:
  nodes: {app: null, front: {count: 1, zones: [b]}, back: {count: 1, zones: [c]}}
  network: {between: [{zones: [a, b], latency: 10ms}, {zones: [b, c], latency: 10ms}]}
  services:
    web: {nodes: front, instances: 1, steps: [{call: api}]}
    api: {nodes: back}
  traffic: {users: {to: web}}
  failures:
    f: {at: 500ms, partition: [{zone: b}, {zone: c}], for: 1s}
    g: {at: 1100ms, crash: web-1, for: 400ms}
trace: |
  1     users #0 asks web-1
  1     a connection to web-1 is dialled
  1.02  a connection to web-1 is open
  1.03  web-1 gets a request
  1.03  web #0 asks api-1
  1.03  a connection to api-1 is dialled
  1.1   web #0 gives up
  1.1   web-1 ends one: killed
  1.11  a connection to web-1 is left
  1.11  users #0 has reset
  2     users #1 asks web-1
  2     a connection to web-1 is dialled
  2.02  a connection to web-1 is open
  2.03  web-1 gets a request
  2.03  web #1 asks api-1
  2.03  a connection to api-1 is dialled
  2.05  a connection to api-1 is left
  2.05  a connection to api-1 is open
  2.06  api-1 gets a request
  2.16  api-1 ends one: ok
  2.17  web #1 has ok
  2.17  web-1 ends one: ok
  2.18  users #1 has ok
