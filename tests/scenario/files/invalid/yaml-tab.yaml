# expect: 4: not valid YAML at column 1: a tab in the indentation; use spaces
scenario: s
services:
	api: {cpu: 5ms}
