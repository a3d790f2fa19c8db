// Helpers that create and update HTML elements. Strings are inserted as text, never as markup.

// make("button", { id: "undo", onclick: f, "aria-label": "…" }, "Undo", otherElement)
export function make<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  settings: Record<string, unknown> = {},
  ...children: (Node | string | null | undefined)[]
) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(settings)) {
    if (name in element && !name.startsWith("aria-")) Object.assign(element, { [name]: value });
    else element.setAttribute(name, String(value));
  }
  element.append(...children.filter((child) => child != null));
  return element;
}

// Set the text only if it differs, so that screen readers and text selections are not disturbed.
export function setText(element: Element, text: string) {
  if (element.textContent !== text) element.textContent = text;
}

// Replace an element's children but keep the unchanged ones, so that the focus stays and no click is lost.
export function updateChildren(parent: Element, children: HTMLElement[]) {
  children.forEach((child, index) => {
    const old = parent.children[index] as HTMLElement | undefined;
    if (old?.tagName !== child.tagName) old ? old.replaceWith(child) : parent.append(child);
    else copyElement(old, child);
  });
  while (parent.children.length > children.length) parent.lastChild!.remove();
}

function copyElement(old: HTMLElement, child: HTMLElement) {
  for (const { name } of [...old.attributes]) if (!child.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of child.attributes) old.setAttribute(name, value);
  old.onclick = child.onclick;
  setText(old, child.textContent);
}
