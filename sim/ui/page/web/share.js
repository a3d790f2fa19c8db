// The Share dialog: exports the page as a link or an image, and opens a pasted link.
import { makeDialog } from "./dialog.js";
import { fragmentOf, isLink, writeLink } from "./link.js";
import { make, say } from "./make.js";
import { asPng, asSvg, poster } from "./poster.js";

const OPENS = "It holds the scenario, your changes and the time on the clock. Others open it with dsim play 'LINK', or paste it here.";
const STAYS = "The scenario is too large for a link, or needs a plugin or a data file. The link opens only where it is open already.";

export function shareButton(page) {
  const said = make("p", { role: "status" });
  const link = make("input", { type: "text", readOnly: true, "aria-label": "The link", onfocus: () => link.select() });
  const about = make("p", { className: "soft" });
  const copy = make("button", { className: "main", autofocus: true, onclick: () => copyLink(link, said) }, "Copy link");
  const save = (kind, write) => make("button", { onclick: () => savePicture(page, kind, write, said) }, `Save image as ${kind}`);
  const row = (...children) => make("div", { className: "row" }, ...children);
  const dialog = makeDialog("Share", row(copy, link), about, row(save("SVG", asSvg), save("PNG", asPng)), openForm(said), said);
  const button = make("button", { title: "Copy link, save image", disabled: true }, "Share");
  page.on("point", () => (button.disabled = !page.last));
  button.onclick = async () => {
    page.play(false); // so that the link and the image show the same time
    const { address, isWhole } = await writeLink(page);
    link.value = address;
    say(about, isWhole && !page.opening.needs_files ? OPENS : STAYS);
    say(said, "");
    dialog.showModal();
  };
  return button;
}

async function copyLink(link, said) {
  try {
    await navigator.clipboard.writeText(link.value);
    say(said, "Link copied.");
  } catch {
    link.focus();
    say(said, "The link is selected: copy it with Ctrl+C.");
  }
}

async function savePicture(page, kind, write, said) {
  if (document.querySelector("#answer.growing")) return say(said, "The answer is still being simulated. Try again in a moment.");
  const download = `${page.opening.scenario}.${kind.toLowerCase()}`;
  const href = URL.createObjectURL(await write(poster(page)));
  make("a", { href, download }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  say(said, `Image saved to your downloads: ${download}`);
}

// Only the end of a link is used: its beginning is the URL of someone else's page.
function openForm(said) {
  const given = make("input", { type: "text", id: "given-link", required: true, autocomplete: "off" });
  const label = make("label", { htmlFor: "given-link" }, "Or open a link that somebody sent you:");
  const form = make("form", {}, label, given, make("button", {}, "Open"));
  form.onsubmit = (event) => {
    event.preventDefault();
    if (!isLink(given.value)) return say(said, "This is not a dsim link: it does not contain #link=.");
    history.pushState(null, "", fragmentOf(given.value));
    location.reload();
  };
  return form;
}
