"""Generate the list of the input formats of `dsim fit`."""

from sim.importers.formats import FORMATS, UNSUPPORTED


def formats_page() -> str:
    variants, refused = dict[tuple[str, str], dict[str, None]](), dict[str, list[str]]()
    for row in FORMATS:
        variants.setdefault((row.kind, row.tool), {})[row.variant] = None
    for other in UNSUPPORTED:
        refused.setdefault(other.advice, []).append(other.name)
    lines = [
        "# Input formats\n",
        "    dsim fit traces.jsonl compose.yaml access.log.gz --out shop.yaml\n",
        "`dsim fit` recognizes files by their content, even if they are compressed with gzip or zstd. If you pass",
        "several files, it skips any unrelated file and prints a note. It reads these formats:\n",
        "| kind | tool | input |\n| --- | --- | --- |",
        *(
            f"| {kind} | {tool} | {', '.join(filter(None, names)) or 'its output'} |"
            for (kind, tool), names in variants.items()
        ),
        "\ndsim recognizes the following inputs, but cannot read them:\n",
        "| input | what to do instead |\n| --- | --- |",
        *(f"| {'; '.join(names)} | {advice} |" for advice, names in refused.items()),
    ]
    return "\n".join(lines) + "\n"
