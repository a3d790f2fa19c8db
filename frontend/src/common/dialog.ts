// A dialog with its title and a button that closes it. The browser keeps the focus inside, and Esc closes it too.

import { make } from "./dom";

export function makeDialog(title: string, ...children: Node[]) {
  const id = `dialog-${title.replaceAll(/\W/g, "-").toLowerCase()}`;
  const close = make("button", { "aria-label": "Close", onclick: () => dialog.close() }, "×");
  const header = make("header", {}, make("h2", { id }, title), close);
  const dialog: HTMLDialogElement = make("dialog", { "aria-labelledby": id }, header, ...children);
  document.body.append(dialog);
  return dialog;
}
