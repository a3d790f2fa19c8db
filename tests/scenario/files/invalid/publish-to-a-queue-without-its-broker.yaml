# expect: 5: services.api.steps[0].publish: got mail, without its broker; write jobs.mail
scenario: s
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{publish: mail}]}
  mailer: {io: 20ms, consume: {jobs.mail: {}}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
