# expect: 3: include[0]: …nowhere/a.yaml: there is no such file, nor a directory …nowhere
# expect: 3: include[1]: …123.yaml: there is no such file; give the path of a scenario file
include: [nowhere/a.yaml, 123.yaml]
