"""The base classes of a user's own logic in plain Python, each with its adapter to the built-in kind."""
