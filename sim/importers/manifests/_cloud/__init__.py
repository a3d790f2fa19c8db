"""Read the deployments of hosted platforms: Procfiles, ECS and Terraform."""
