# expect: 7: a second document begins; a file must contain one scenario; remove the ---
scenario: s
services:
  api: {cpu: exponential(5ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
scenario: t
