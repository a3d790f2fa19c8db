"""The results that are committed are what a run gives today, to the byte. Pictures depend on matplotlib's version."""

import re
from pathlib import Path

import pytest

import sim
from benchmarks.gallery import (
    ANSWERS,
    DIGESTS,
    FIGURE,
    PAGE,
    RESULTS,
    answer_of,
    answers_by_topic,
    committed,
    comparison_text,
    fingerprint,
    index,
    write_reports,
)
from benchmarks.gallery_pictures import PICTURES, PictureContent, answer_picture, picture_contents
from sim.scenario.gallery import gallery_scenarios
from tests.marks import slow_except
from tests.validation.gallery.gallery import loaded

FAST_SCENARIOS = ["watch-commit", "watch-gossip", "watch-lease", "watch-raft", "watch-registry"]


@pytest.mark.parametrize("name", slow_except(gallery_scenarios(), FAST_SCENARIOS))
def test_a_run_gives_the_committed_results(name: str) -> None:
    results = sim.run(sim.load(name))
    printed, expected = comparison_text(results), committed()[name]
    assert fingerprint(name, printed)["sha256"] == expected["sha256"], f"run: make results. It now prints:\n{printed}"
    assert set(expected["figures"]) <= set(FIGURE.findall(printed))
    picture = answer_picture(results, picture_contents()[name], answer_of(name))  # refuses a panel without values
    assert re.findall(r"\w+", picture.texts[-1].get_text()) == re.findall(r"\w+", answer_of(name))


@pytest.mark.slow
def test_a_picture_draws_both_sides_of_its_answer() -> None:
    results = sim.run(sim.load("write_behind"), workers=1)
    panels = answer_picture(results, picture_contents()["write_behind"], answer_of("write_behind")).axes
    for axes, measure in zip(panels, ["p50", "lost_updates"], strict=True):
        expected = [results._measured(variant)[measure].value for variant in results.variants]
        assert [bar.get_width() for bar in axes.patches] == expected


def test_panels_of_one_measure_have_one_scale_also_if_a_bar_is_truncated() -> None:
    variants = {f"v{number}": {"services.slow.io": f"{10 * number}ms"} for number in (*range(1, 9), 90)}
    text = f"""
    question: Which is slower?
    run: {{duration: 2s, warmup: 0s, replications: 1}}
    services: {{slow: {{io: 10ms}}, fast: {{io: 5ms}}}}
    traffic: {{a: {{to: slow, arrivals: constant(20/s)}}, b: {{to: fast, arrivals: constant(20/s)}}}}
    variants: {variants}
    """
    results = sim.run(sim.load_text(text, "two"), workers=1)
    slow, fast = answer_picture(results, PictureContent(["a.mean", "b.mean"]), "The first.").axes
    assert slow.get_xlim() == fast.get_xlim() and slow.get_xlim()[1] < 0.9


def test_the_gallerys_page_shows_them(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.load", lambda name: loaded(gallery_scenarios()[name]))
    assert PAGE.read_text("utf-8") == index(), "run: make results"
    assert sorted(committed()) == sorted(gallery_scenarios()), "run: make results"


def test_every_scenario_has_its_picture_and_nothing_else_does() -> None:
    pictures = {f"{name}.png" for name in gallery_scenarios()}
    assert {file.name for file in RESULTS.iterdir()} == {
        PAGE.name,
        ANSWERS.name,
        DIGESTS.name,
        PICTURES.name,
        *pictures,
    }
    assert sorted(picture_contents()) == sorted(gallery_scenarios())


def test_every_scenario_has_one_topic_and_an_answer_of_two_sentences_with_known_figures() -> None:
    answers = [entry for topic in answers_by_topic().values() for entry in topic.items()]
    assert sorted(name for name, _ in answers) == sorted(gallery_scenarios())
    fingerprints = committed()
    for name, answer in answers:
        assert len(re.findall(r"\.(?: |$)", answer)) == 2, name
        known = FIGURE.findall(gallery_scenarios()[name].read_text("utf-8")) + fingerprints[name]["figures"]
        assert set(FIGURE.findall(answer)) <= set(known), f"if it prints them, run: python -m benchmarks.gallery {name}"


@pytest.mark.slow
def test_the_manual_links_to_the_reports_that_were_built(tmp_path: Path) -> None:
    pytest.importorskip("mkdocs")
    from tools.site_gallery import gallery_markdown

    write_reports(["quickstart"], tmp_path)
    assert 'id="baked"' in (tmp_path / "quickstart.html").read_text("utf-8")
    page = gallery_markdown(tmp_path)
    assert re.findall(r"interactive report]\((.*?)\)", page) == ["quickstart.html"]
    (printed,) = re.findall(r"^```text\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)
    assert fingerprint("quickstart", printed)["sha256"] == committed()["quickstart"]["sha256"]
    for name, answer in (entry for topic in answers_by_topic().values() for entry in topic.items()):
        assert f"]({name}.png)\n\n{answer}\n" in page
