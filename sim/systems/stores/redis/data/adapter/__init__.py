"""The only code that imports fakeredis. It uses that library's private interface, which changes between releases.

Releases before 2.42.1 do not pass the tests: 2.42.0 has no sandbox for Lua, lacks TOUCH, WAIT and EVAL_RO, and
truncates the expiry of PSETEX to whole seconds. Before you allow a newer one, run `tests/systems/data` and
`tests/validation/real/test_redis_commands.py` with it.
"""
