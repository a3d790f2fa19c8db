"""The Python interface in a real JupyterLab. DSIM_SCREENSHOTS names a folder for a picture of each cell."""

import json
import os
import secrets
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

import nbformat
from playwright.sync_api import Browser, Frame, Locator, Page

from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import PATIENCE_S, chromium, wait_for_runs, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
CELLS = {
    "diagram": """import sim
from sim.build import call, cpu, exponential, poisson

shop = sim.System("shop", run={"duration": "1min"})
db = shop.service("db", instances=3, cpu=exponential("2ms"))
web = shop.service("web", instances=2, steps=[cpu("1ms"), call(db, timeout="100ms")])
shop.traffic("users", to=web, arrivals=poisson("300/s"))
shop.failure("db dies", crash="db-1", at="20s", for_="10s")
shop""",
    "run": """import matplotlib.pyplot as plt

results = sim.run(shop)
figure, ax = plt.subplots()
results.plot.latency_ccdf(ax=ax)""",
    "sweep": 'sim.sweep(shop, {"services.db.instances": range(1, 6)})',
    "yaml": "print(shop.to_yaml())",
    "error": 'sim.lint(shop, budget="soon")',
    "steps": """class FewestOutstanding(sim.Balancer):
    def pick(self, servers, request):
        return min(servers, key=lambda server: server.outstanding)


shop.traffic("robots", to=web, arrivals=poisson("50/s"), balance=FewestOutstanding)

with sim.start(shop) as live:
    while window := live.advance("5s"):
        print(window.latency_p99_s)
live.results""",
    "play": "page = sim.play(shop)\npage",
    "edits": "print(*sim.diff(shop, page.scenario), page.changes)",
    "workers": """import psutil

workers = [child for child in psutil.Process().children() if "page.running.worker" in str(child.cmdline())]
print(len(workers), "workers")""",
    "end": 'print(len(psutil.wait_procs(workers, timeout=30)[1]), "left")\npage.terminate()',
}
SETTINGS = {
    "apputils-extension/notification": {"fetchNews": "false", "checkForUpdates": False},
}


@contextmanager
def jupyter_lab(folder: Path) -> Iterator[str]:
    """Serve the cells as a notebook on loopback, without the user's settings, and yield its address."""
    cells = list(map(nbformat.v4.new_code_cell, CELLS.values()))
    kernel = {"kernelspec": {"name": "python3", "display_name": "Python"}}
    nbformat.write(nbformat.v4.new_notebook(cells=cells, metadata=kernel), folder / "shop.ipynb")
    home, token = folder / ".jupyter", secrets.token_hex()
    for name, settings in SETTINGS.items():
        file = home / f"lab/user-settings/@jupyterlab/{name}.jupyterlab-settings"
        file.parent.mkdir(parents=True)
        file.write_text(json.dumps(settings))
    startup = home / "profile_default/startup/progress.py"  # so that the bar appears on a fast machine too
    startup.parent.mkdir(parents=True)
    startup.write_text("from sim.experiment.running import cell_progress\ncell_progress.DELAY_S = 0")
    folders = dict.fromkeys(("JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "JUPYTER_RUNTIME_DIR", "IPYTHONDIR"), str(home))
    variables = os.environ | folders | {"JUPYTER_TOKEN": token, "DSIM_STORE": "off"}
    variables.pop("MPLBACKEND", None)
    options = "--no-browser --allow-root --ip=127.0.0.1 --port=0 --expose-app-in-browser --log-level=ERROR"
    offline = "--LabApp.extension_manager=readonly", "--LanguageServerManager.autodetect=False"
    command = [sys.executable, "-m", "jupyterlab", *options.split(), *offline]
    with subprocess.Popen(command, cwd=folder, env=variables, stdin=subprocess.DEVNULL) as server:
        try:
            deadline = time.monotonic() + PATIENCE_S
            while not any(home.glob("jpserver-*-open.html")):  # written after the file with the address
                assert server.poll() is None and time.monotonic() < deadline, "JupyterLab did not start"
                time.sleep(0.1)
            port = json.loads(next(home.glob("jpserver-*.json")).read_text("utf-8"))["port"]
            yield f"http://127.0.0.1:{port}/lab/tree/shop.ipynb?token={token}"
        finally:
            server.terminate()


def cell(tab: Page, name: str) -> Locator:
    return tab.locator(".jp-CodeCell").nth(list(CELLS).index(name))


def screenshot(tab: Page, name: str, suffix: str = "") -> None:
    if folder := os.environ.get("DSIM_SCREENSHOTS"):
        cell(tab, name).screenshot(path=Path(folder, f"jupyter-{name}{suffix}.png"))


def run(tab: Page, name: str) -> Locator:
    """Run a cell, and return its output."""
    cell(tab, name).locator(".jp-InputPrompt").click()
    tab.evaluate("jupyterapp.commands.execute('notebook:run-cell').then(() => {})")
    output = cell(tab, name).locator(".jp-OutputArea")
    screenshot(tab, name)
    problems = output.locator("[data-mime-type$='.stderr'], [data-mime-type$='.error']")
    assert problems.count() == (name == "error"), output.inner_text()
    return output


def text_with(output: Locator, expected: str) -> str:
    """Return an output's text, which JupyterLab renders with a delay."""
    output.get_by_text(expected).first.wait_for()
    return output.inner_text().strip()


def live_page(tab: Page) -> Frame:
    frame = cell(tab, "play").locator("iframe").element_handle().content_frame()
    cell(tab, "play").locator("iframe").scroll_into_view_if_needed()
    frame.wait_for_selector(".react-flow__node")
    wait_for_runs(frame, 2)
    return frame


@pytest.fixture
def tab(browser: Browser, tmp_path: Path) -> Iterator[Page]:
    options = {"viewport": {"width": 1440, "height": 1100}, "reduced_motion": "reduce"}
    with jupyter_lab(tmp_path) as address, closing(browser.new_context(**options)) as context:
        context.set_default_timeout(1000 * PATIENCE_S)
        requests: list[str] = []
        context.on("request", lambda request: requests.append(request.url))
        context.on("console", lambda message: message.type == "error" and print(message.text))
        context.on("weberror", lambda error: print(error.error))
        tab = context.new_page()
        tab.goto(address)
        wait_until(tab, "jupyterapp.shell.currentWidget.sessionContext.session.kernel.status === 'idle'")
        yield tab
        own = address.partition("lab/")[0], "blob:", "data:"
        assert [url for url in requests if not url.startswith(own)] == []  # so the page uses no other port


def test_a_system_is_built_run_stepped_and_edited_in_jupyterlab(tab: Page) -> None:
    assert run(tab, "diagram").locator("img").count() == 1
    assert run(tab, "run").locator("img").count() == 1
    sweep = run(tab, "sweep")
    assert sweep.locator("progress").get_attribute("value") == "1.000"
    assert "services.db.instances from 1 to 5" in sweep.inner_text()
    assert "crash: db-1" in text_with(run(tab, "yaml"), "scenario: shop")
    error = text_with(run(tab, "error"), "DsimError")
    assert len(error.splitlines()) == 2 and 'budget="60s"' in error and "--" not in error
    assert "robots" in run(tab, "steps").inner_text()

    run(tab, "play")
    frame = live_page(tab)  # its workers run the class from the cell
    screenshot(tab, "play")
    canvas = Canvas(frame)
    canvas.click(canvas.item("services.web"))
    canvas.enter("instances", "4")
    wait_until(frame, "draft.isRunning && JSON.stringify(page.structure).includes('web-4')")
    frame.evaluate("page.change('load', (state) => { state.set['run.load'] = '50%' })")
    wait_for_runs(frame, 2)
    screenshot(tab, "play", "-edited")

    tab.evaluate("jupyterapp.commands.execute('docmanager:save').then(() => {})")
    tab.on("dialog", lambda dialog: dialog.accept())
    tab.reload()
    frame = live_page(tab)
    assert "instances: 4" in Canvas(frame).text()
    wait_for_runs(frame, 2)
    Canvas(frame).click("Look inside web")
    Canvas(frame).click("Next event")
    wait_until(frame, "page.inside.stepped && document.querySelector('[data-place=web-4]')")
    screenshot(tab, "play", "-inside")
    assert text_with(run(tab, "edits"), "{") == "services.web.instances: 2 → 4 {'run.load': '50%'}"
    assert text_with(run(tab, "workers"), "workers") == "2 workers"
    cell(tab, "play").locator(".jp-InputPrompt").click()
    tab.evaluate("jupyterapp.commands.execute('notebook:clear-cell-output')")
    assert text_with(run(tab, "end"), "left") == "0 left"
