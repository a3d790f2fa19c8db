# expect: parts/duplicate.yaml:2: nodes: the key was given before, in line 1; remove one of the two
include: [parts/shop.yaml, parts/duplicate.yaml]
services: {api: {nodes: app}}
