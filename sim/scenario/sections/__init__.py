"""The keys of each section of a scenario file.

- `document`: The schema of a scenario file: its sections, keys, defaults and shorthands.
- `call_layers`: The blocks of a scenario from which the policy of a call was merged.
- `services`: The scenario section `services`.
- `profiles`: The scenario section `profiles`, whose entries have the form of the built-in profiles.
- `profile_names`: The names of the built-in profiles, and the key `profile` that selects one.
- `instances`: The key `instances` of a service: a number, or a number for each region.
- `service_parts`: The forms and field types of the values inside a service: endpoints, concurrency, consumers,
  channels and probes.
- `processors`: Read and resolve the service keys `cores` and `scheduler`: its CPU allocation, and how its threads
  share it.
- `traffic`: The scenario section `traffic`: the external clients of the services.
- `machines`: The scenario sections `nodes` and `network`.
- `links`: The scenario keys of a network link.
- `topologies`: The scenario key `network.topology`: networks that are graphs.
- `rollouts`: The scenario section `rollouts`: new versions of services, and how they are released.
- `prices`: The section `prices:`: amounts per node, core, GB and request.
- `expectations`: Parse `expect:`, a scenario's claims about its own results.
- `origins`: The section `origins:`: how each value of a fitted scenario was obtained.
- `design`: The section `design`: exceptions to the rule of which keys are design choices and which are facts.
- `effects`: The scenario section `effects`: the rules for the business effects of each request.
- `fan_out`: The syntax of the steps `scatter` and `broadcast`.
- `geography`: The scenario keys `network.locations` and `network.matrix`.
- `long_lived`: The key `long_lived` of a traffic class.
"""
