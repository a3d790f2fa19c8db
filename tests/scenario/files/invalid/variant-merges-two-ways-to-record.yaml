# expect: 8: variants.other.run.record.all: unknown key all; allowed here: sample; remove it or correct its name
scenario: s
run: {record: {sample: 5%}}
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(9/s)}}
variants:
  plain: {}
  other: {run: {record: {all: true}}}
