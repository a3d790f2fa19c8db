"""MkDocs hook that builds the gallery's page from the scenarios, `results/` and what `make reports` has built.

It simulates nothing: a scenario without a built output or report is shown without them.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files

import sim
from benchmarks.gallery import INTRODUCTION, REPORTS, RESULTS, ROOT, answers_by_topic, first_scenarios
from sim.scenario.gallery import gallery_scenarios


def on_files(files: Files, config: Any) -> Files:
    files.append(File.generated(config, "gallery/index.md", content=gallery_markdown()))
    for path in sorted([*RESULTS.glob("*.png"), *REPORTS.glob("*.html")]):
        files.append(File.generated(config, f"gallery/{path.name}", abs_src_path=str(path)))
    return files


def gallery_markdown(reports: Path = REPORTS) -> str:
    """Return the gallery's page: the index, then the entries by topic."""
    index, entries = ["| topic | scenarios |", "| --- | --- |"], []
    for topic, answers in answers_by_topic().items():
        texts = {name: sim.load(name).texts for name in answers}
        links = (f"[{texts[name]['title']}](#{name})" for name in answers)
        index.append(f"| [{topic.capitalize()}](#topic-{topic}) | {'<br>'.join(links)} |")
        entries.append(f'<a id="topic-{topic}"></a>\n\n## {topic.capitalize()}\n')
        entries += [entry(name, texts[name], answer, reports) for name, answer in answers.items()]
    return "\n".join([INTRODUCTION, first_scenarios("#{}"), "## All topics\n", "\n".join(index) + "\n", *entries])


def entry(name: str, texts: Mapping[str, str], answer: str, reports: Path) -> str:
    """Return one scenario's entry: its question, picture, answer and command, and the details folded away."""
    report, printed = reports / f"{name}.html", reports / f"{name}.txt"
    link = f"[Open the interactive report]({report.name}), or run:\n\n" if report.exists() else ""
    output = f"```text\n{printed.read_text('utf-8')}```\n\n" if printed.exists() else ""
    return f"""\
<a id="{name}"></a>

### {texts["title"]}

**{texts["question"].strip()}**

![{texts["title"]}]({name}.png)

{answer}

{link}```sh
dsim compare {name}
```

<details markdown><summary>{"Explanation and output" if output else "Explanation"}</summary>

{texts["look_at"].strip()}

{output}Scenario: `{gallery_scenarios()[name].relative_to(ROOT).as_posix()}`

</details>
"""
