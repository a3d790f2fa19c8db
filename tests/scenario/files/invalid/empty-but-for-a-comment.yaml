# expect: 1: the file is empty; begin with `scenario: NAME`, then services: and traffic:
# nothing here
