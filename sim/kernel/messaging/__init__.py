"""Background work: message queues, Go channels, batches, and the end-to-end completion of a request."""
