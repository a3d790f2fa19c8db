# expect: 1: got 'just a sentence' at the top; must be a mapping; begin with `scenario: NAME`
just a sentence
