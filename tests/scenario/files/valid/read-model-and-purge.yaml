# resolves: [part.name for part in m.components] == ["read model pages"]
scenario: s
services:
  edge: {steps: [{call: origin, cache: {local: {entries: 9}}}]}
  origin: {steps: [{read_model: {read: pages}}]}
  cms: {steps: [{read_model: {outdate: pages}}, {io: 5ms}, {read_model: {update: pages}}, {purge: edge}]}
traffic:
  users: {to: {edge: 90%, cms: 10%}, arrivals: poisson(10/s), key: uniform(5)}
