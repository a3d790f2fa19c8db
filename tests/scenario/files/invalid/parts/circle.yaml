include: circle-back.yaml
