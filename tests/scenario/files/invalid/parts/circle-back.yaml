nodes: {app: {}}
include: circle.yaml
