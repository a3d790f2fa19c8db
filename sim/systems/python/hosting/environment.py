"""The environment variables of one instance."""

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from threading import RLock

PROCESS_LOCK = RLock()
"""The threads of a process share its environment and its modules, so only one at a time may exchange them."""

# Reading `os.environ` decodes every variable, which takes longer than a whole turn. Another object cannot take its
# place either, because libraries keep references to it.
_ENCODED: dict[str | bytes, str | bytes] = vars(os.environ)["_data"]


class Environment:
    """A copy of the present variables with some changes. None removes a variable."""

    def __init__(self, changes: Mapping[str, str | None]) -> None:
        with PROCESS_LOCK:
            self._inactive = _ENCODED.copy()
            with self.applied():
                for name, value in changes.items():
                    if value is None:
                        os.environ.pop(name, None)
                    else:
                        os.environ[name] = value

    @contextmanager
    def applied(self) -> Iterator[None]:
        with PROCESS_LOCK:
            self.swap()
            try:
                yield
            finally:
                self.swap()

    def swap(self) -> None:
        """Exchange these variables and those of the real process."""
        if self._inactive == _ENCODED:
            return
        wanted, self._inactive = self._inactive, _ENCODED.copy()
        for name in _ENCODED.keys() - wanted.keys():
            os.unsetenv(name)
            del _ENCODED[name]
        for name, value in wanted.items() - _ENCODED.items():
            os.putenv(name, value)
        _ENCODED.update(wanted)
