# expect: parts/list.yaml:1: got a list at the top; must be a mapping; begin with a section such as nodes:
include: parts/list.yaml
