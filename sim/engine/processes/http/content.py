"""HTTP requests and responses, as the arguments and results of calls."""

import json
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from urllib.parse import parse_qsl, urlsplit

if TYPE_CHECKING:
    import httpx

HTTP_ENDPOINT = "http"
Headers = list[tuple[bytes, bytes]]


@dataclass(repr=False)
class HttpRequest:
    method: str
    target: str
    """The path and the query, percent-encoded."""
    headers: Headers
    body: bytes

    @classmethod
    async def read(cls, request: httpx.Request) -> HttpRequest:
        return cls(request.method, request.url.raw_path.decode("ascii"), request.headers.raw, await request.aread())

    def arguments(self) -> dict[str, object]:
        """Return the parameters of the query, and the fields of the body if that is a JSON object."""
        try:
            fields = json.loads(self.body)
        except ValueError:
            fields = None
        return {**dict(parse_qsl(urlsplit(self.target).query)), **(fields if isinstance(fields, dict) else {})}

    def __repr__(self) -> str:
        """For the event log. Headers are left out, because they hold credentials."""
        return f"{self.method} {self.target} {self.body.decode(errors='replace')}".strip()


@dataclass(repr=False)
class HttpResponse:
    status: int
    headers: Headers = field(default_factory=list)
    body: bytes = b""

    def for_httpx(self, request: httpx.Request) -> httpx.Response:
        import httpx

        return httpx.Response(self.status, headers=self.headers, stream=httpx.ByteStream(self.body), request=request)

    def __repr__(self) -> str:
        return f"{self.status:d} {self.body.decode(errors='replace')}".strip()


class BrokenResponse(HttpResponse):
    """A response whose server has closed the connection before the end of the body."""

    def __repr__(self) -> str:
        return f"{super().__repr__()} (incomplete)"
