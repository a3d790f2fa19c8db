# resolves: names(m.services) == ['api', 'db']
# resolves: list(scenario.files)[1:] == ['parts/shop.yaml']
include: parts/../parts/shop.yaml
