story: A long answer goes by rounds of 10, 20, 40 segments
because: >
  100 kB are 69 segments of 1460 B: 10 leave at 1.13, 20 at 1.15 and 39 at 1.17; the last are there at 1.18.
scenario:
  services: {api: {response: 100kB}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.18  users #0 has ok
