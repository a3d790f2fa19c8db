"""Makes all imports of a command's file lazy (PEP 810), so that `--help` and each option load only what they use."""


class _EveryModule:
    def __contains__(self, name: object) -> bool:
        return True


EVERY_MODULE = _EveryModule()
"""A value for `__lazy_modules__`. Use it only here: the site has no command line, but would import all eagerly."""
