"""Asynchronous work: message queues, Go channels, and the end-to-end completion of a request."""
