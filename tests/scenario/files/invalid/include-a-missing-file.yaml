# expect: 2: include: …parts/shpo.yaml: there is no such file; did you mean …parts/shop.yaml?
include: parts/shpo.yaml
