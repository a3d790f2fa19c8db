"""The credentials for a Prometheus server: a user and a password in its address, or a bearer token and a tenant.

Source of the tenant header: Grafana Mimir, "Authentication and authorization".
"""

import base64
import os
import re
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import SplitResult, unquote

from sim.core.encodings import decode_text
from sim.core.errors import DsimError

TOKEN, TENANT, TENANT_HEADER = "DSIM_PROMETHEUS_TOKEN", "DSIM_PROMETHEUS_TENANT", "DSIM_PROMETHEUS_TENANT_HEADER"
DEFAULT_TENANT_HEADER = "X-Scope-OrgID"
MAX_LENGTH = 1 << 14


@dataclass(frozen=True)
class Credentials:
    """The HTTP headers that authenticate a client, and the secret texts in them. Neither appears in `repr`."""

    headers: dict[str, str] = field(default_factory=dict, repr=False)
    secrets: tuple[str, ...] = field(default=(), repr=False)

    @property
    def has_token(self) -> bool:
        return self.headers.get("Authorization", "").startswith("Bearer ")

    def redact(self, text: str) -> str:
        """Replace the secrets in a text from the server, which may quote the request."""
        for secret in sorted(self.secrets, key=len, reverse=True):
            text = text.replace(secret, "***")
        return text

    @property
    def rejection_hint(self) -> str:
        """The advice for a response with status 401 or 403."""
        tenant = "" if self.headers.keys() - {"Authorization"} else f"; if it has tenants, set {TENANT}"
        if self.has_token:
            return f"it rejected the token; check that the token is valid and may read metrics{tenant}"
        if "Authorization" in self.headers:
            return f"it rejected the user or the password; check them{tenant}"
        return f"write USER:PASSWORD@ before the host, or set {TOKEN}{tenant}"


def read_credentials(url: SplitResult, *, uses_environment: bool) -> Credentials:
    """Return the credentials for an address. A user in the address replaces the token. Raises: DsimError."""
    headers, secrets = {}, []
    if url.username or url.password:
        login = base64.b64encode(unquote(f"{url.username}:{url.password or ''}").encode()).decode()
        headers["Authorization"] = f"Basic {login}"
        secrets += [login, unquote(url.password or url.username or "")]
    elif uses_environment and (token := re.sub(r"(?i)^bearer +", "", _read_setting(TOKEN))):
        headers["Authorization"] = f"Bearer {token}"
        secrets.append(token)
    if uses_environment and (tenant := _read_setting(TENANT)):
        name = os.environ.get(TENANT_HEADER, "").strip() or DEFAULT_TENANT_HEADER
        if not re.fullmatch(r"[A-Za-z0-9_-]+", name) or name.lower() in ("host", "authorization"):
            raise DsimError(f"{TENANT_HEADER}: must be the name of a tenant header, such as {DEFAULT_TENANT_HEADER}")
        headers[name] = tenant
        secrets.append(tenant)
    return Credentials(headers, tuple(secrets))


def _read_setting(variable: str) -> str:
    """Return the value of a variable, or the content of the file that `VARIABLE_FILE` names.

    Errors quote neither, since a token may have been put into the wrong one.
    """
    value, file = os.environ.get(variable, "").strip(), os.environ.get(f"{variable}_FILE", "")
    if value and file:
        raise DsimError(f"{variable} and {variable}_FILE are both set; set only one")
    if file:
        variable += "_FILE"
        try:
            with Path(file).open("rb") as stream:
                data = stream.read(4 * MAX_LENGTH)
        except OSError as error:
            raise DsimError(f"{variable}: the file that it names cannot be read ({error.strerror})") from None
        if not (value := decode_text(data).strip(" \t\r\n")):
            raise DsimError(f"{variable}: the file that it names is empty")
    if len(value) > MAX_LENGTH or not (value.isascii() and value.isprintable()):
        raise DsimError(f"{variable}: must be one line of at most {MAX_LENGTH:,} ASCII characters")
    return value
