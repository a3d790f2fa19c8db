# expect: parts/broken.yaml:3: not valid YAML at column 1: a mapping lacks its } or a comma; text with a comma or a colon needs quotes (it begins in line 2)
include: parts/broken.yaml
