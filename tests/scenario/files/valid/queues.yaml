# resolves: [(type(s).__name__) for s in steps("jobs", "mail")] == ["Cpu", "Enqueue"]
# resolves: [(call.service, call.endpoint) for call in steps("jobs", "mail")[1].calls_made()] == [("mailer", "main")]
# resolves: service("mailer").consumes[0].how.prefetch == 20
# resolves: service("jobs").broker.queues["mail"].delivery_limit is None
# resolves: step("api").policy.timeout_s == 1.0
scenario: queues
nodes: {app: {count: 2, disk: {fsync: 1ms}}}
stores:
  jobs: {rabbitmq@4.3: {nodes: app, queues: {mail: {delivery_limit: none, dead_letters: failed}, failed: {}}}}
services:
  api: {steps: [{publish: jobs.mail}], calls: {jobs: {timeout: 1s, retry: {attempts: 3}}}}
  mailer: {nodes: app, cpu: 1ms, consume: {jobs.mail: {prefetch: 20, failed: discard}}}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
