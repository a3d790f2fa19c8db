# resolves: names(m.services) == ["api", "dns", "dns-cache"]
# resolves: names(variant("other").services) == ["api", "dns", "dns-resolver"]
# resolves: variant("other").components[0].keep_s == 1e9
# resolves: variant("shared").components[0].ttl_s == 5
# resolves: names(variant("shared").services)[-1] == "dns-resolver"
# resolves: names(variant("none").services) == ["api"] and variant("none").components == ()
scenario: s
services:
  api: {instances: 3, cpu: 1ms}
registry: {dns: {ttl: 5s}}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  base: {}
  other: {registry: {dns@nginx-1.24: {cache: shared}}}   # another version is another kind: it replaces
  shared: {registry: {dns: {cache: shared}}}             # the same kind: merged
  none: {registry: static}
