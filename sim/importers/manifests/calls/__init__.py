"""Find the calls between services, and the stores that they use."""
