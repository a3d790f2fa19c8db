"""Constants that the DNS settings and the DNS daemons share."""

from __future__ import annotations

FOR_EVER_S = 1e9
DOTS, SEARCH_DOMAINS = 2, 3
