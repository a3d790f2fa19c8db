"""The compiled main loop: it starts requests, and passes each event to its handler."""
