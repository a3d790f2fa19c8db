# expect: 2: include: …parts: is a directory; give one scenario file, for example …parts/back-to-the-scenario.yaml
include: parts
