# expect: 2: include: got 5; must be the path of a scenario file, or a list of them; write e.g. include: parts/network.yaml
include: 5
