# The limits of products that a scenario selects without a profile, in the form of a profile's `accepts`. An entry applies
# to the store, the registry or the preset of its name, and to the consumers of that store.

sqs:  # API reference, 2012-11-05: VisibilityTimeout of ChangeMessageVisibility
  visibility_timeout: &visibility {at_most: 12h, multiple_of: 1s, because: "SQS hides a message for whole seconds, up to 12 h"}
  backoff.initial: *visibility
  backoff.max: *visibility
kafka:  # GroupCoordinatorConfig in Kafka 4.0: group.min.session.timeout.ms and group.max.session.timeout.ms
  consume.*.session_timeout:
    {at_least: 6s, at_most: 30min, because: a broker accepts sessions from 6 s to 30 min unless it is configured otherwise}
grpc:  # gRFC A6
  attempts: {at_most: 5, because: gRPC makes at most 5 attempts}
kubernetes:  # Probe in core/v1: periodSeconds, timeoutSeconds and initialDelaySeconds are integers
  "*_probe.period": &whole_seconds {multiple_of: 1s, because: the times of a probe in Kubernetes are whole seconds}
  "*_probe.timeout": *whole_seconds
  "*_probe.initial_delay": *whole_seconds
