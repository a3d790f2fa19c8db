"""What `pip install` brings: the package with its gallery and manual, and nothing else."""

import csv
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest

from tools.wheel import add_files_to_wheel

ROOT = Path(__file__).resolve().parents[3]


def files(folder: str) -> set[str]:
    found = (path.relative_to(ROOT / folder) for path in (ROOT / folder).rglob("*") if path.is_file())
    return {path.as_posix() for path in found if "__pycache__" not in path.parts}


@pytest.mark.slow
def test_an_installed_package_has_the_gallery(tmp_path: Path) -> None:
    build = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", str(tmp_path)]
    subprocess.run(build, cwd=ROOT, check=True, capture_output=True)
    installed = tmp_path / "installed"
    with ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        names = {name for name in wheel.namelist() if ".dist-info/" not in name}
        wheel.extractall(installed)
    gallery = {f"sim/gallery/{name}" for name in files("scenarios")}
    pages = {name for name in files("docs") if name.startswith(("guide/", "reference/")) and name.endswith(".md")}
    manual = {f"sim/manual/{name}" for name in pages if "/python/" not in name}
    course = {f"sim/course/{name}" for name in files("course")}
    notebooks = {f"sim/course/notebooks/{name}" for name in files("notebooks")}
    code = {f"sim/{name}" for name in files("sim")} | {"dsim_pytest.py"}
    assert names == code | gallery | manual | course | notebooks

    script = "import sim\nprint(sim.__file__, sim.load('quickstart').name)"
    ran = subprocess.run([sys.executable, "-c", script], cwd=installed, env={}, capture_output=True, text=True)
    assert ran.stdout.split() == [str(installed / "sim/__init__.py"), "quickstart"], ran.stderr


def test_a_platform_wheel_states_its_tag_and_lists_its_files(tmp_path: Path) -> None:
    pure, tag = tmp_path / "dsim-1-py3-none-any.whl", "py3-none-manylinux_2_17_x86_64"
    with ZipFile(pure, "w") as wheel:
        wheel.writestr("dsim-1.dist-info/WHEEL", "Root-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr("dsim-1.dist-info/RECORD", "")
    path = add_files_to_wheel(pure, {"sim/prebuilt/kernel.o": b"code"}, tag, tmp_path / "dist")
    assert path.name == f"dsim-1-{tag}.whl"
    with ZipFile(path) as wheel:
        assert wheel.read("dsim-1.dist-info/WHEEL").decode() == f"Root-Is-Purelib: false\nTag: {tag}\n"
        listed = [name for name, _, _ in csv.reader(wheel.read("dsim-1.dist-info/RECORD").decode().splitlines())]
        assert listed == wheel.namelist() and "sim/prebuilt/kernel.o" in listed
