# expect: 2: include[1]: got parts/../parts/shop.yaml a second time; remove one of the two
include: [parts/shop.yaml, parts/../parts/shop.yaml]
