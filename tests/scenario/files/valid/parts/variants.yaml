include: shop.yaml
variants:
  plain: {}
  calm: {failures: {app 2 dies: null}}
  large: {services: {api: {instances: 4}}}
