"""Complete a container from its project's Dockerfile, start scripts and mounted files."""
