"""Neither the page nor another editor loses an edit, unless the user chooses that."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

import numpy as np
import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser

from tests.ui.browser.tab import chromium, wait_for_runs, wait_until
from tests.ui.browser.two_editors import SHOP, RestartedServer, TwoEditors, restartable, two_editors

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
KEEP_MINE, TAKE_THEIRS = "Keep the page’s lines", "Take the file’s lines"
MORE, LONGER = ("instances: 3", "instances: 8"), ("timeout: 1s", "timeout: 3s")
BOTH = SHOP.replace(*MORE).replace(*LONGER)


@pytest.fixture(scope="module")
def restarted(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RestartedServer]:
    with restartable(tmp_path_factory.mktemp("editors") / "mine.yaml") as server:
        yield server


@pytest.fixture
def page(browser: Browser, restarted: RestartedServer) -> Iterator[TwoEditors]:
    with two_editors(browser, restarted) as editors:
        yield editors


@dataclass
class Edits:
    """Each edit adds a word of its own to a comment. The sets have the words that the user has not given up."""

    page: TwoEditors
    random: np.random.Generator
    typed: set[str] = field(default_factory=set)
    outside: set[str] = field(default_factory=set)
    count: int = 0

    def _new_word(self, kept: set[str], prefix: str) -> tuple[str, str]:
        self.count += 1
        comment, word = f"# {self.random.integers(6)}", f"<{prefix}{self.count}>"
        kept.add(word)
        return comment, f"{comment} {word}"

    def type(self) -> None:
        self.page.type(*self._new_word(self.typed, "typed"))

    def edit_outside(self) -> None:
        self.page.edit_outside(*self._new_word(self.outside, "outside"))

    def break_or_mend(self) -> None:
        whole, half = "cpu: 1ms}", "cpu: {"
        self.page.type(*((whole, half) if whole in self.page.in_editor else (half, whole)))

    def _take_back(self, button: str) -> None:
        if self.page.press(button):
            self.typed &= words(self.page.in_editor)

    def undo(self) -> None:
        self._take_back("Undo")

    def redo(self) -> None:
        self._take_back("Redo")

    def revert(self) -> None:
        self._take_back("Revert all edits")

    def reload(self) -> None:
        self.page.reload()

    def restart(self) -> None:
        self.page.stop_server()
        self.type()
        self.page.pause()
        self.page.start_server()

    def save(self) -> None:
        self.page.save()
        if "save again" in self.page.banner:
            self.page.save()
        if self.page.button(KEEP_MINE).count():
            self.page.pause()  # the user reads the lines
            shown = words(self.page.banner)
            keeps_mine = self.random.random() < 0.5
            self.page.press(KEEP_MINE if keeps_mine else TAKE_THEIRS)
            given_up = shown - words(self.page.in_editor)
            self.typed -= given_up
            self.outside -= given_up
            self.page.save()
        if "Saved" in self.page.banner:
            assert self.page.on_disk == self.page.in_editor
        else:
            assert "cpu: {" in self.page.in_editor, self.page.banner


def words(text: str) -> set[str]:
    return set(re.findall(r"<\w+>", text))


STEPS = ["type", "edit_outside", "save"] * 3 + ["undo"] * 2 + ["redo", "revert", "break_or_mend", "reload", "restart"]


@pytest.mark.parametrize("seed", range(12))
def test_random_sequences_lose_no_edit(page: TwoEditors, seed: int) -> None:
    edits = Edits(page, np.random.default_rng(seed))
    done = []
    for step in [*edits.random.choice(STEPS, 12), "save"]:
        done.append(str(step))
        getattr(edits, step)()
        if edits.random.random() < 0.6:  # otherwise the next step comes before the page has noticed this one
            page.pause()
        assert edits.typed <= words(page.in_editor) and edits.outside <= words(page.on_disk), done
    assert len(done) == 13


@pytest.mark.parametrize("is_invalid", [False, True])
def test_save_keeps_the_change_of_another_editor(page: TwoEditors, is_invalid: bool) -> None:
    typed = "instances: {" if is_invalid else "instances: 7"
    page.type("instances: 3", typed)
    page.pause()
    page.edit_outside(*LONGER)
    page.pause()
    assert "merged" in page.banner
    page.type(typed, "instances: 8")
    page.save()
    assert page.on_disk == BOTH and page.banner == "Saved mine.yaml."


def test_two_settings_of_one_line_are_merged(page: TwoEditors) -> None:
    page.type(*MORE)
    page.edit_outside("cpu: 1ms", "cpu: 2ms")
    page.pause()
    assert "api: {instances: 8, cpu: 2ms}" in page.in_editor


@pytest.mark.parametrize("in_editor", [False, True])
def test_undo_takes_back_only_the_edit_of_the_page(page: TwoEditors, in_editor: bool) -> None:
    page.tab.locator(".cm-content").press("Control+End")
    page.tab.keyboard.insert_text("# mine")
    page.save()
    page.edit_outside(*LONGER)
    page.pause()
    if in_editor:
        page.tab.locator(".cm-content").press("Control+z")
    else:
        page.press("Undo")
    page.save()
    assert page.on_disk == SHOP.replace(*LONGER)


@pytest.mark.parametrize("choice, instances", [(KEEP_MINE, 8), (TAKE_THEIRS, 5)])
def test_a_conflict_is_shown_at_once_and_survives_a_reload(page: TwoEditors, choice: str, instances: int) -> None:
    page.type(*MORE)
    page.pause()
    page.edit_outside(*LONGER)
    page.edit_outside("instances: 3", "instances: 5")
    outside = page.on_disk
    page.pause()
    for step in (page.save, page.reload, page.save):
        assert "instances: 8" in page.banner and "instances: 5" in page.banner and "timeout" not in page.banner
        step()
    page.press("Revert all edits")
    assert page.in_editor == page.on_disk == outside
    page.press("Undo")
    page.press(choice)
    page.save()
    assert page.on_disk == BOTH.replace("instances: 8", f"instances: {instances}")


def test_an_invalid_file_is_merged_and_can_be_corrected_in_the_page(page: TwoEditors) -> None:
    page.type(*MORE)
    page.edit_outside("timeout: 1s", "timeout: soon")
    page.pause()
    page.save()
    assert "instances: 3" in page.on_disk and "Nothing was saved yet" in page.banner
    page.type("timeout: soon", "timeout: 3s")
    page.save()
    assert page.on_disk == BOTH


def test_text_typed_during_a_restart_is_saved(page: TwoEditors) -> None:
    page.type(*LONGER)
    page.pause()
    page.stop_server()
    page.type(*MORE)
    page.save()
    assert "Saved" not in page.banner and "mine.yaml --port " in page.tab.evaluate("page.notices.get('gone')")
    page.start_server()
    assert page.banner == ""
    wait_until(page.tab, "page.info.file.text.includes('instances: 8')")
    page.save()
    assert page.on_disk == BOTH


def test_a_draft_is_not_saved_into_another_file(page: TwoEditors) -> None:
    page.type(*MORE)
    page.stop_server()
    mine, other = page.server.file, page.server.file.with_name("other.yaml")
    other.write_text(SHOP.replace(*LONGER), "utf-8")
    page.server.file = other
    try:
        page.start_server()
        assert page.text() == SHOP.replace(*MORE) and "another file" in page.banner and not page.button("Save").count()
    finally:
        page.server.close()
        page.server.file = mine


def test_sliders_of_an_earlier_visit_are_not_written(page: TwoEditors) -> None:
    wait_for_runs(page.tab, 1)
    page.tab.locator("[data-key='run.load'] input").press("End")
    later = page.tab.context.new_page()
    page.tab.close()
    later.goto(page.server.address)
    page = TwoEditors(later, page.server)
    page.type(*MORE)
    page.save()
    assert page.on_disk == SHOP.replace(*MORE)


@pytest.mark.parametrize("has_draft", [False, True])
@pytest.mark.parametrize("is_outside", [False, True])
def test_a_slider_does_not_overwrite_a_later_edit(page: TwoEditors, has_draft: bool, is_outside: bool) -> None:
    if has_draft:
        page.type(*LONGER)
    wait_for_runs(page.tab, 1)
    page.text()
    page.tab.evaluate("page.change('slider', ({ set }) => (set['services.api.instances'] = '2'))")
    (page.edit_outside if is_outside else page.type)(*MORE)
    page.pause()
    assert "replaces the slider" in page.banner
    page.save()
    assert page.on_disk == (BOTH if has_draft else SHOP.replace(*MORE))


def test_undo_after_a_reload_keeps_the_drawing(page: TwoEditors) -> None:
    page.tab.goto(f"{page.server.address}#new")
    page.reload()
    page.drop("users", 130, 200)
    page.drop("service", 380, 200)
    drawing = page.text()
    page.reload()
    assert not page.press("Undo") and page.text() == drawing
