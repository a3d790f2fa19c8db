"""Helpers that run a command and capture its output and exit status."""

import re
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any
from unittest.mock import patch

from typer.main import get_command
from typer.testing import CliRunner, Result

from sim.ui.cli.commands import build_app

_cached_app, _cached_parser = cache(build_app), cache(get_command)


class CachingRunner(CliRunner):
    """A `CliRunner` that builds each application's parser once, instead of for every call (30 ms for all commands)."""

    def invoke(self, *arguments: Any, **options: Any) -> Result:
        with patch("typer.testing._get_command", _cached_parser):
            return super().invoke(*arguments, **options)


@dataclass(frozen=True)
class Command:
    name: str

    def __call__(self, *arguments: str) -> Result:
        return CachingRunner().invoke(_cached_app(self.name), [self.name, *arguments])

    def refused(self, *arguments: str) -> str:
        """The sentences for bad input, after checking what all refusals have in common."""
        assert not Path("pyproject.toml").exists(), "the test must change into a temporary folder first"
        before = sorted(Path().rglob("*"))
        result = self(*arguments)
        assert (result.exit_code, result.stdout) == (2, ""), result.output
        assert "Traceback" not in result.stderr
        assert sorted(Path().rglob("*")) == before
        *sentences, count = result.stderr.splitlines()
        assert re.fullmatch(
            rf"{len(sentences)} errors?; (nothing was \w+|no such load was found|the search did not finish)\.", count
        )
        return "\n".join(sentences)
