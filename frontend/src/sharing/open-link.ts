// Opens a shared link: restores its scenario, state and clock time, or reports what cannot be restored.

import type { Link } from "../data/protocol";
import type { Page } from "../state/page";
import { isLink, readLink } from "./link";

const OWN = "The page shows its own scenario.";
const ELSEWHERE = 'dsim play "LINK" opens it.';

// Read a shared link before the page opens. Return the link if this data source has its scenario.
export async function receive(page: Page) {
  addEventListener("hashchange", () => isLink(location.hash) && location.reload());
  const link = await readLink(location.hash);
  if (!link) return null;
  const lack = "error" in link ? link.error : await lacking(link, page);
  if (lack) page.notice(`${lack} ${OWN}`, "link");
  return lack || "error" in link ? null : link;
}

async function lacking(link: Link, page: Page) {
  const { source } = page;
  const own = await page.request(source.open());
  if (own?.file.id === link.id) {
    // The file may be edited from now on, so a reload must not restore the old version from the URL.
    if (own.can.save) history.replaceState(null, "", location.pathname);
    return "";
  }
  if (!link.file) return "This link belongs to another scenario, which was too large to embed. Ask for the file.";
  if (!source.visit) return `This link is for a different scenario than this report: ${ELSEWHERE}`;
  const found = await page.request(source.visit(link.file));
  if (found && !found.error)
    page.notice(`This is the scenario of a link, not ${own!.path}. No file is read or changed.`, "link");
  return found ? found.error : "This link was not opened.";
}

// Apply the link's state after the page has opened, as a single undo step.
export async function follow(link: Link, page: Page) {
  link.state.variant ||= page.info.baseline; // the solution of a challenge names none
  const { state, lacks } = page.source.nearest?.(link) ?? { state: link.state, lacks: [] };
  if (lacks.length)
    page.notice(
      `This report does not include part of the link: ${lacks.join(", ")}. It shows the rest; ${ELSEWHERE}`,
      "link",
    );
  const structure = await page.request(page.source.structure(state));
  if (structure?.error) return page.notice(`The changes in this link cannot be applied. ${structure.error}`, "link");
  page.change("the link", (own) => Object.assign(own, state));
  if (link.view !== null && !lacks.length) page.selectRun(link.view);
}
