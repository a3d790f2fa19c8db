# resolves: variants == ('large', 'plain', 'calm', 'small')
# resolves: variant('calm').faults == ()
# resolves: len(variant('large').services[0].instances) == 4 and variant('large').run.duration_s == 60.0
# resolves: len(variant('small').services[0].instances) == 1
include: parts/variants.yaml
variants:
  large: {run: {duration: 1min}}
  small: {services: {api: {instances: 1}}}
baseline: large
