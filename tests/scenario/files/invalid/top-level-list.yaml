# expect: 1: got a list at the top; must be a mapping; begin with `scenario: NAME`
- scenario: s
- services: {}
