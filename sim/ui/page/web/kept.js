// Persists the user's changes to a live page in browser storage. Each tab has its own changes, which survive a reload.
// A new tab starts with the latest changes from any tab, even after a browser restart.

// Return whether changes were restored. A tab that follows a link has saved changes only if it opened that link before.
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

// Restore as a single undo step. The file may have changed so much that the saved state is no longer valid.
async function restore(page, kept) {
  if (!kept || !page.opening.variants.includes(kept.variant)) return false;
  const structure = await page.reach(page.source.structure(kept));
  if (!structure || structure.error) return false;
  page.change("what was kept", (state) => Object.assign(state, kept));
  return true;
}

// Storage may be unavailable, especially for a report opened from disk; values then last only as long as the page.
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
    // storage is unavailable; see `recall`
  }
}
