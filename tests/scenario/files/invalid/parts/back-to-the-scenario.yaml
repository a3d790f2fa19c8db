include: ../include-of-itself-by-another.yaml
