# resolves: m.scenario == 'mine'
# resolves: m.title == 'The shop as it is'
# resolves: m.run.duration_s == 30.0 and m.run.seed == 7
# resolves: len(service('api').instances) == 4 and len(service('db').instances) == 1
scenario: mine
include: parts/shop.yaml
run: {seed: 7}
services: {api: {instances: 4}}
