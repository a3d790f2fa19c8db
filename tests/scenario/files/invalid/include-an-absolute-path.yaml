# expect: 2: include: got /etc/shop.yaml; must be a path relative to this file
include: /etc/shop.yaml
