# resolves: m.scenario == 'shop'
# resolves: m.run.duration_s == 30.0
# resolves: names(m.services) == ['api', 'db']
# resolves: list(scenario.files) == ['include.yaml', 'parts/shop.yaml']
include: parts/shop.yaml
