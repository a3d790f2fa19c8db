"""The limits of the input of `dsim fit`, and the errors that name them. `docs/reference/input-limits.md` lists them."""

from typing import NamedTuple

from sim.core.errors import DsimError


class SizeLimit(NamedTuple):
    """The maximum size of one file of some kind, after decompression."""

    kind: str
    max_bytes: int
    advice: str

    def __str__(self) -> str:
        return f"{self.max_bytes >> 30} GiB" if self.max_bytes >= 1 << 30 else f"{self.max_bytes >> 20} MiB"

    def check(self, size_bytes: int, where: object) -> None:
        """Raise DsimError if `size_bytes` exceeds the limit. `where` names the input."""
        if size_bytes > self.max_bytes:
            raise DsimError(f"{where}: has more than {self}, the limit for {self.kind}; {self.advice}")


MANIFEST_BYTES, METRICS_BYTES = 64 << 20, 256 << 20
MANIFEST_SIZE = SizeLimit("a manifest", MANIFEST_BYTES, "split it, or remove the objects that are not workloads")
METRICS_SIZE = SizeLimit("metrics", METRICS_BYTES, "select only the metrics of requests and CPU, or a shorter time")
LOAD_TEST_SIZE = SizeLimit("a load test", 2 << 30, "give a shorter test, or its summary")
LOG_SIZE = SizeLimit("an access log", 4 << 30, "give a shorter period")
TRACES_SIZE = SizeLimit("a file of traces", 8 << 30, "give a shorter period, or a sample with --sampled")
MAX_LINE_LENGTH = 1 << 16
"""Maximum number of characters in a line of an access log or of a scrape. Longer lines are skipped."""
MAX_YAML_DEPTH = 100
MAX_YAML_VALUES = 10_000_000
"""Maximum number of keys and values in a manifest, with aliases expanded."""
MAX_JSON_DEPTH = 500
"""The nesting that Python's JSON parser is certain to reach within its recursion limit."""
MAX_SERVICES = 1000


def check_service_count(count: int, noun: str, advice: str) -> None:
    """Raise DsimError if a system has too many services. `noun` is their name in the input, in the plural."""
    if count > MAX_SERVICES:
        raise DsimError(f"got {count:,} {noun}; must be at most {MAX_SERVICES:,}; {advice}")
