"""Answer the page's requests, over HTTP or as numbered messages."""
