# resolves: names(m.services) == ['api', 'db', 'mail']
include: parts/shop.yaml
services:
  mail: {nodes: app, io: 20ms}
  api: {instances: 1}
