"""The call graph diagram and its marking of the culprit."""

import re

import pytest
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from matplotlib.patches import FancyArrowPatch

import sim
from sim.core.errors import DsimError
from sim.ui.report import plots, style
from tests.ui.page.systems import STOREFRONT, tree


def texts(figure: Figure) -> list[str]:
    return [text.get_text() for text in figure.axes[0].texts]


def marked_arrows(figure: Figure) -> int:
    colours = [to_hex(arrow.get_edgecolor()) for arrow in figure.findobj(FancyArrowPatch)]
    return colours.count(style.VERMILLION.lower())


def test_the_path_of_the_harmed_requests_is_marked_but_no_untested_cause() -> None:
    figure = sim.run(sim.load_text(STOREFRONT, "f.yaml"), workers=1).plot.system()
    written = texts(figure)
    assert not {"suspect", "cause"} & set(written)
    assert written[written.index("recommend") :][:3] == ["recommend", "1 instance", "✕ saturated, note 1"]
    assert written[written.index("web") :][:4] == ["web", "4 instances", "by round robin", "25 : 25 : 25 : 25 %"]
    assert marked_arrows(figure) == 3
    rates = sorted(float(text.removesuffix("/s")) for text in written if text.endswith("/s"))
    assert rates[-5:] == pytest.approx([80, 80, 80, 80, 160], rel=0.03)  # recommend is tried twice


@pytest.mark.slow
def test_a_large_system_is_collapsed_except_for_the_path_to_its_culprit() -> None:
    scenario = sim.load_text(tree(40, slow=30, duration_s=5), "f.yaml")
    results = sim.run(scenario, workers=1)
    for figure in (results.plot.system(), plots.topology(scenario.resolve("baseline"))):
        written = texts(figure)
        names = [text for text in written if re.fullmatch(r"service-\d+", text)]
        assert {"service-2", "service-9", "service-30"} <= set(names) and "service-39" not in names
        assert len(names) + sum(int(text.split()[0]) for text in written if text.startswith("+")) == 40
    assert "service-39" in texts(results.plot.system(unfold=["service-39"]))
    with pytest.raises(DsimError, match=r"unfold: .*service-99"):
        results.plot.system(unfold=["service-99"])
