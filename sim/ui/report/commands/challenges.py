"""Tables for `dsim challenge`, and the HTML of its results in a notebook."""

from collections.abc import Sequence
from dataclasses import replace

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.search.challenges.challenge import Challenge
from sim.search.challenges.class_results import ClassResults
from sim.search.challenges.grading import Grade
from sim.search.challenges.predictions import PredictionCheck

MAX_SUBMISSION_ROWS = 100


def catalog_grid(challenges: Sequence[Challenge]) -> TextTable:
    """Return a table with one row per challenge."""
    rows = [
        [
            one.name,
            one.definition.difficulty,
            "coding lab" if one.definition.code else one.definition.topic,
            one.definition.title,
        ]
        for one in challenges
    ]
    return TextTable("", ["challenge", "level", "topic", "title"], rows, names=4)


def grade_paragraphs(grade: Grade) -> list[str]:
    """Return the verdict, followed by what was observed in a failure, or by why the solution works."""
    cause = grade.failed_tests[0].cause if grade.failed_tests else ""
    paragraphs = [f"Observed: {sentence}" if sentence == cause else sentence for sentence in grade.sentences]
    return [*paragraphs, f"The solution explained: {grade.explanation}"] if grade.explanation else paragraphs


def grade_grids(grade: Grade) -> list[TextTable]:
    """Return the table of a solution's tests, and then the measurements of the first failed one that has any.

    A rejected solution has no table.
    """
    rows = [["passed" if test.is_passed else "FAILED", test.name, test.measured] for test in grade.tests]
    grids = [TextTable("", ["result", "test", "measured"], rows, names=3)] if rows else []
    for test in [test for test in grade.failed_tests if test._tables][:1]:
        first, *others = test._tables
        grids += [replace(first, title=f"When {test.name}:\n{first.title}".rstrip()), *others]
    return grids


def class_grid(results: ClassResults) -> TextTable:
    """Return a table with one row per solution."""
    return TextTable.of(
        "",
        results.grade_rows(),
        {
            "solution": lambda row: row["submission"],
            "status": lambda row: row["status"],
            "tests passed": lambda row: f"{row['tests_passed']} of {row['tests']}" if row["tests"] else "",
        },
        names=2,
        most=MAX_SUBMISSION_ROWS,
    )


def sentences_html(result: Challenge | PredictionCheck) -> str:
    return html_paragraph(result.sentences)


def grade_html(grade: Grade) -> str:
    return html_paragraph(grade_paragraphs(grade)) + "".join(map(to_html, grade_grids(grade)))


def class_results_html(results: ClassResults) -> str:
    return html_paragraph(results.sentences) + to_html(class_grid(results))
