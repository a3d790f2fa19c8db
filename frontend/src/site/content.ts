// Reads what a page's address names: `#link=…`, `#file=…` or `?open=NAME`.

import type { Link } from "../data/protocol";
import { readFileLink, readLink } from "../sharing/link";
import { fetchAsset } from "./assets";
import type { Content } from "./protocol";

export const LOADING = "Loading the simulator. The first visit downloads about 18 MB.";
const MINIMAL = "services:\n  api: {cpu: 5ms}\ntraffic:\n  users: {to: api, arrivals: poisson(10/s)}\n";

/** A link to a challenge may also carry a `solution`. */
export async function readContent(): Promise<(Content & { solution?: Link }) | { error: string }> {
  const link = await readLink(location.hash);
  if (link && "error" in link) return link;
  if (link?.challenge) return { file: link.challenge, solution: link };
  const file = link?.file ?? (await readFileLink(location.hash));
  if (file) return "error" in file ? file : { file };
  const name = new URLSearchParams(location.search).get("open");
  if (!name) return { file: { name: "system.yaml", text: MINIMAL, changes: [] } };
  return fetchAsset(`stored/${encodeURIComponent(name)}.json`)
    .then((response) => response.json())
    .catch(() => ({ error: `This site has no scenario or challenge called ${name}.` }));
}

/** Open the same content in another page of the site. */
export const forwardTo = (page: string) => location.replace(`${page}.html${location.search}${location.hash}`);
