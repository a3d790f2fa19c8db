"""Read access logs by the format that the user states with `--log-format`.

`option` parses the option, `layout` matches lines, and `nginx` and `haproxy` interpret their variables.
"""
