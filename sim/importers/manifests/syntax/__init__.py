"""Parse the file formats of deployments."""
