// The variant selector: one button per variant of the scenario, or a menu if there are many.

import { make } from "../common/dom";
import type { Page } from "../state/page";

const BUTTONS_UP_TO = 72; // characters in the title and all names that fit on one line

const plain = (name: string) => name.replaceAll("_", " ");

export function variantChoice(page: Page) {
  const group = make("div", { className: "variants", role: "group", "aria-label": "Variant" });
  let show = () => {};
  page.on("opened", () => {
    const { variants, title } = page.info;
    const control =
      [title, ...variants].join("").length <= BUTTONS_UP_TO ? buttons(variants, page) : menu(variants, page);
    group.replaceChildren(...(variants.length > 1 ? control.elements : []));
    show = control.show;
    show();
  });
  page.on("state", () => show());
  return group;
}

function buttons(variants: string[], page: Page) {
  const elements = variants.map((variant) =>
    make("button", { onclick: () => page.selectVariant(variant) }, plain(variant)),
  );
  const show = () =>
    elements.forEach((button, index) => {
      button.setAttribute("aria-pressed", String(variants[index] === page.state.variant));
    });
  return { elements, show };
}

function menu(variants: string[], page: Page) {
  const options = variants.map((variant) => make("option", { value: variant }, plain(variant)));
  const select: HTMLSelectElement = make(
    "select",
    { "aria-label": "Variant", onchange: () => page.selectVariant(select.value) },
    ...options,
  );
  return { elements: [select], show: () => (select.value = page.state.variant) };
}
