# expect: parts/empty.yaml:1: the file is empty; begin with a section such as nodes:
include: parts/empty.yaml
