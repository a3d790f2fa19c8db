"""The entry point that pytest loads in every project of an environment with dsim. The plugin is `sim.ui.testing`.

This module lies outside the package, and imports it only for `--dsim`, because a project may have its own module `sim`.
Its hooks also exist in old versions of pytest.
"""

from collections.abc import Iterator

import pytest

DESTINATION = "dsim"


@pytest.hookimpl(hookwrapper=True)
def pytest_load_initial_conftests(
    early_config: pytest.Config, parser: pytest.Parser, args: list[str]
) -> Iterator[None]:
    """Add `--dsim`, unless the project has its own option of that name, or has loaded `sim.ui.testing` itself."""
    yield
    try:
        options = parser.parse_known_args(args)
    except pytest.UsageError:  # such as a missing required option, which pytest reports itself
        return
    if not hasattr(options, DESTINATION):
        group = parser.getgroup("dsim")
        group.addoption("--dsim", action="store_true", help="Test the claims under expect: in scenario files.")
        early_config.pluginmanager.register(_Activation())


class _Activation:
    def pytest_configure(self, config: pytest.Config) -> None:
        if not config.getoption(DESTINATION):
            return
        try:
            from sim.ui import testing
        except ImportError as error:
            raise pytest.UsageError(
                f"--dsim: cannot import dsim's package sim: {error}; if your project has a module sim, rename it"
            ) from error

        class Collection:
            pytest_collect_file = staticmethod(testing.pytest_collect_file)

        config.pluginmanager.register(Collection())
