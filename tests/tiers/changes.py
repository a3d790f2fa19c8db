"""Ask git which files have changed since a commit, and how recently."""

from __future__ import annotations

import subprocess
from pathlib import Path

COMMIT_MARK = "\x01"  # cannot be confused with a file name


def ages_of_changes(root: Path, since: str) -> dict[str, int] | None:
    """Return the age of each changed file's latest change: 0 if it is not committed, 1 for the last commit, and so on.

    Return None if git cannot tell, as in a shallow clone or an archive. A renamed file counts under both names.
    """

    def git(*arguments: str) -> list[str]:
        output = subprocess.run(["git", *arguments], cwd=root, capture_output=True, encoding="utf-8", check=True).stdout
        return [entry.strip("\n") for entry in output.split("\0") if entry.strip("\n")]

    names = "--name-only", "--no-renames", "-z"
    try:
        uncommitted = git("diff", *names, "HEAD", "--") + git("ls-files", "-z", "--others", "--exclude-standard")
        log = git(
            "log", *names, f"--format=tformat:{COMMIT_MARK}", "--diff-merges=first-parent", f"{since}..HEAD", "--"
        )
    except OSError, subprocess.CalledProcessError:
        return None
    ages, age = dict.fromkeys(uncommitted, 0), 0
    for entry in log:
        if entry == COMMIT_MARK:
            age += 1
        else:
            ages.setdefault(entry, age)
    return ages
