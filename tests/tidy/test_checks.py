"""The merge check installs locked versions."""

import tomllib

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.tidy.sources import ROOT


def test_the_lock_file_pins_every_dependency_and_names_no_index() -> None:
    text = (ROOT / "requirements-dev.lock").read_text("utf-8")
    assert "://" not in text
    pins = [line.split()[0].split("==") for line in text.splitlines() if not line.startswith("#")]
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    extras = project["optional-dependencies"]
    extras["dev"].remove("dsim[test]")
    for required in map(Requirement, project["dependencies"] + extras["test"] + extras["dev"] + extras["docs"]):
        versions = [version for name, version in pins if name == canonicalize_name(required.name)]
        assert versions and all(version in required.specifier for version in versions), f"{required}: run make lock"
