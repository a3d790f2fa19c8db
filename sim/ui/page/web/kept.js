// Persists the user's changes to a live page in browser storage. Each tab has its own changes, which survive a reload.
// A new tab starts with the latest changes from any tab, even after a browser restart.

// Tells whether something was restored. A tab that follows a link has kept something only if it was there before.
export async function keepChanges(page, link) {
  const isOwn = page.can.save;
  const key = `changes of ${isOwn ? page.opening.path : location.hash}`;
  const isBack = !isOwn && history.state === "followed";
  const kept = recall("sessionStorage", key) ?? (isOwn ? recall("localStorage", key) : null);
  const wasKept = (!link || isBack) && (await restore(page, kept));
  if (link && !isOwn) history.replaceState("followed", "");
  let known = page.state;
  const keep = () => {
    remember("sessionStorage", key, page.state);
    if (isOwn && page.state !== known) remember("localStorage", key, (known = page.state));
  };
  keep();
  page.on("state", keep);
  page.on("opened", keep);
  return wasKept;
}

// As one step, which can be undone. The file may have changed so much that its system has no such state any more.
async function restore(page, kept) {
  if (!kept || !page.opening.variants.includes(kept.variant)) return false;
  const structure = await page.reach(page.source.structure(kept));
  if (!structure || structure.error) return false;
  page.change("what was kept", (state) => Object.assign(state, kept));
  return true;
}

// A browser may keep nothing, least of all for a report that is opened from disk: then things last as long as the page.
export function recall(storage, key) {
  try {
    return JSON.parse(window[storage].getItem(key));
  } catch {
    return null;
  }
}

export function remember(storage, key, value) {
  try {
    window[storage].setItem(key, JSON.stringify(value));
  } catch {
    // see above
  }
}
