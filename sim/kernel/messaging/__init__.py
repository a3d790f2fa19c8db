"""Background work: message queues, Go channels, batches, and the end-to-end completion of a request.

- `queues`: What all brokers share, and the interface to their own rules.
- `go_channels`: Channels between the workers of an instance.
- `completion`: A request is done when all work that it has caused is done.
- `request_starts`: When completed requests began, for the jobs that they still cause.
- `deliveries`, `work_items`: Count each message, and each item of a channel, for its flow.
- `repeats`: The messages that wait for another delivery, by age.
- `jobs`: The instructions with which the handlers of background work begin.
- `stopping`: What a consumer does with its jobs after SIGTERM.
- `batches`: Collect items, run a handler once for all, and end them together.
"""
