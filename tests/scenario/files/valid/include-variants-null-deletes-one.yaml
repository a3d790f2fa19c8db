# resolves: variants == ('plain', 'calm')
include: parts/variants.yaml
variants: {large: null}
