// The Share dialog: exports the page as a link or an image, and opens a pasted link.

import { makeDialog } from "../common/dialog";
import { make, setText } from "../common/dom";
import type { Page } from "../state/page";
import { asPng, asSvg } from "./image";
import { fragmentOf, isLink, writeLink } from "./link";
import { availableImages, WHOLE_PAGE } from "./slides";

const HOLDS = "It holds the scenario, your changes and the time on the clock.";
const OPENS = `${HOLDS} Others open it with dsim play "LINK", or paste it here.`;
const STAYS =
  "The scenario is too large for a link, or needs a plugin or a data file. The link opens only where it is open already.";

export function shareButton(page: Page) {
  const status = make("p", { role: "status" });
  const link: HTMLInputElement = make("input", {
    type: "text",
    readOnly: true,
    "aria-label": "The link",
    onfocus: () => link.select(),
  });
  const about = make("p", { className: "soft" });
  const copy = make(
    "button",
    { className: "main", autofocus: true, onclick: () => copyLink(link, status) },
    "Copy link",
  );
  const subject = make("select", { "aria-label": "What the image shows" });
  const caption = make("input", { type: "text", "aria-label": "Caption", placeholder: "Caption (optional)" });
  const save = (kind: string, write: (picture: SVGElement) => Blob | Promise<Blob>) =>
    make(
      "button",
      { onclick: () => savePicture(page, subject.value, caption.value, kind, write, status) },
      `Save image as ${kind}`,
    );
  const row = (...children: Node[]) => make("div", { className: "row" }, ...children);
  const dialog = makeDialog(
    "Share",
    row(copy, link),
    about,
    row(subject, caption),
    row(save("SVG", asSvg), save("PNG", asPng)),
    openForm(status),
    status,
  );
  const button = make("button", { title: "Copy link, save image", disabled: true }, "Share");
  page.on("result", () => (button.disabled = !page.last));
  button.onclick = async () => {
    page.play(false); // so that the link and the image show the same time
    const { address, isWhole } = await writeLink(page);
    link.value = address;
    setText(about, isWhole && !page.info.needs_files ? (document.body.matches(".site") ? HOLDS : OPENS) : STAYS);
    setText(status, "");
    const names = [...availableImages(page).keys()];
    subject.replaceChildren(...names.map((name) => make("option", { selected: name === subject.value }, name)));
    dialog.showModal();
  };
  return button;
}

export async function copyLink(link: HTMLInputElement, status: HTMLElement) {
  try {
    await navigator.clipboard.writeText(link.value);
    setText(status, "Link copied.");
  } catch {
    link.focus();
    setText(status, "The link is selected: copy it with Ctrl+C.");
  }
}

async function savePicture(
  page: Page,
  subject: string,
  caption: string,
  kind: string,
  write: (picture: SVGElement) => Blob | Promise<Blob>,
  status: HTMLElement,
) {
  const draw = availableImages(page).get(subject);
  if (!draw || document.querySelector("#answer.growing"))
    return setText(status, "The answer is still being simulated. Try again in a moment.");
  const suffix = subject === WHOLE_PAGE ? "" : `-${subject.toLowerCase().replaceAll(/[^\p{L}\d]+/gu, "-")}`;
  const download = `${page.info.scenario}${suffix}.${kind.toLowerCase()}`;
  const href = URL.createObjectURL(await write(draw(caption.trim())));
  make("a", { href, download }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  setText(status, `Image saved to your downloads: ${download}`);
}

// Only the end of a link is used: its beginning is the URL of someone else's page.
function openForm(status: HTMLElement) {
  const given = make("input", { type: "text", id: "given-link", required: true, autocomplete: "off" });
  const label = make("label", { htmlFor: "given-link" }, "Or open a link that somebody sent you:");
  const form = make("form", {}, label, given, make("button", {}, "Open"));
  form.hidden = document.body.matches(".notebook"); // a cell has no address to go to
  form.onsubmit = (event) => {
    event.preventDefault();
    if (!isLink(given.value)) return setText(status, "This is not a dsim link: it does not contain #link=.");
    history.pushState(null, "", fragmentOf(given.value));
    location.reload();
  };
  return form;
}
