"""Find the project's file for a path inside a container, through its mounts and the copies of its Dockerfile."""

import os
import posixpath
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath


@dataclass(frozen=True)
class ContainerFiles:
    """`sources` has pairs of a path in the container and its file or folder; later ones cover earlier ones."""

    sources: Sequence[tuple[str, Path]]
    working_folder: str = ""

    def find(self, path: str) -> Path | None:
        """Return the file at a path, or else one whose path ends alike: the working directory may not be known."""
        return next(filter(os.path.isfile, self._candidates(path)), None)

    def _candidates(self, path: str) -> Iterator[Path]:
        pieces = [piece for piece in path.split("/")[-10:] if piece not in ("", ".", "..")]
        if not pieces:
            return
        wanted, sources = (
            PurePosixPath(posixpath.normpath(PurePosixPath("/", self.working_folder, path))),
            self.sources[::-1],
        )
        for target, source in sources:
            if wanted.is_relative_to(folder := PurePosixPath("/", target)):
                inner = wanted.relative_to(folder)
                yield from (source / inner, *([source] if str(inner) == source.name else []))
        yield from (source for target, source in sources if target.rpartition("/")[2] == pieces[-1])
        yield from (source.joinpath(*pieces[first:]) for first in range(len(pieces)) for _, source in sources)
        yield from (source for _, source in sources if source.name == pieces[-1])
