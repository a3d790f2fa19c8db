story: A resolver gives up after two questions
because: >
  Asked at 1 and at 6, given up at 11.
scenario:
  failures: {f: {at: 500ms, dns_outage: api, for: 60s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  11    a connection to api-1 is left
  11    users #0 has unavailable
