"""What every result of `sim.play` offers: the members of `subprocess.Popen` that control the page."""

from abc import ABC, abstractmethod
from subprocess import TimeoutExpired
from typing import Self


class PageHandle(ABC):
    """A page that runs inside this program."""

    args = ("dsim", "play")

    @abstractmethod
    def terminate(self) -> None:
        """Stop the page and its worker processes."""

    @abstractmethod
    def _ends_within(self, timeout_s: float | None) -> bool:
        """Wait for the end of the page, and return whether it came."""

    def poll(self) -> int | None:
        """Return None while the page runs, and 0 afterwards."""
        return 0 if self._ends_within(0.0) else None

    @property
    def returncode(self) -> int | None:
        return self.poll()

    def wait(self, timeout: float | None = None) -> int:
        """Block until the page has stopped, and return 0. Raises: TimeoutExpired after `timeout` seconds."""
        if not self._ends_within(timeout):
            raise TimeoutExpired(self.args, timeout or 0.0)
        return 0

    def kill(self) -> None:
        self.terminate()

    def __repr__(self) -> str:
        return f"<Live page, which {'is running' if self.poll() is None else 'has stopped'}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.terminate()
