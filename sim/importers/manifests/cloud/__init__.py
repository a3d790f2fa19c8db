"""Read the deployments that have no host names of their own: Procfiles, ECS, Terraform, and a proxy's file alone."""
