// Points at random things in both views, and uses the page's own controls on them. Then undoes all of it.
// Returns each gesture with its target and the drafts around it. Nothing is simulated.
async ([text, seed, count]) => {
  const random = (n) => (seed = (seed * 48271) % 2147483647) % n;
  const pick = (items) => items[random(items.length)];
  const find = (selector) => document.querySelector(selector);
  const all = (selector) => [...document.querySelectorAll(selector)];
  const rendered = () => new Promise((resolve) => setTimeout(resolve));
  const send = (element, event) => (element.dispatchEvent(event), rendered());
  const BUBBLING = { bubbles: true, cancelable: true, view: window };
  const click = (element) => send(element, new MouseEvent("click", BUBBLING));
  const press = (element, key) => send(element, new KeyboardEvent("keydown", { ...BUBBLING, key }));

  let injection; // `settled` does not wait for it
  draft.inject = (fault) => (injection = Object.getPrototypeOf(draft).inject.call(draft, fault));

  async function settle() {
    await injection;
    await draft.settled();
    page.setStructure(await page.source.structure(page.state));
    await rendered();
  }
  async function show(view) {
    page.show(view);
    for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
  }
  async function point(...kinds) {
    await show("machines");
    const kind = pick(kinds);
    const box = pick(page.structure.machines.parts.filter((one) => one.kind === kind && one.box));
    const element = box && find(`[data-part="${box.name}"]`);
    if (!element) return {};
    await click(element);
    return { box, element };
  }
  async function card() {
    await show("services");
    const element = pick(all("#selected .react-flow__node-part:not([data-id^='traffic'])"));
    await click(element);
    return { id: element.dataset.id, element };
  }
  const faultButton = () => pick(all(".timeline > .chips button"));
  async function toggle(button, target) {
    if (!button) return;
    const isAdded = button.ariaPressed === "false";
    await click(button);
    return { ...target, choice: button.textContent, is_added: isAdded };
  }

  const kinds = Object.entries({
    async nudge() {
      const { id, element } = await card();
      await press(element, pick(["ArrowLeft", "ArrowRight"]));
      return { id };
    },
    async tick() {
      const { id } = await card();
      return toggle(pick(all(".inspector [aria-label^='Zone ']")), { id });
    },
    async host() {
      const { box } = await point("machine");
      return box && toggle(pick(all(".inspector [aria-label^='Run ']")), { box });
    },
    async delete() {
      const { box, element } = await point("zone", "machine", "link");
      const bin = box && find(`.inspector [aria-label='Delete the ${box.kind}']`);
      if (!bin) return;
      await (random(2) ? click(bin) : press(element, "Delete"));
      return { box };
    },
    async strike() {
      const { box } = await point("zone", "machine", "instance", "link");
      const button = faultButton();
      if (box) await click(button);
      return box && { box, choice: button.textContent };
    },
    async drop() {
      const { box, element } = await point("machine", "link");
      if (!box) return;
      const [button, dataTransfer, { x, y }] = [faultButton(), new DataTransfer(), element.getBoundingClientRect()];
      await send(button, new DragEvent("dragstart", { ...BUBBLING, dataTransfer }));
      await send(element, new DragEvent("drop", { ...BUBBLING, dataTransfer, clientX: x + 4, clientY: y + 3 }));
      return { box, choice: button.textContent };
    },
    async count() {
      const { box } = await point("machine");
      const field = box && find(".inspector .kind-machine") && find(".inspector input[name='count']");
      if (!field) return;
      const value = (Number(field.value) || 3) + 1;
      Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, "value").set.call(field, value);
      await send(field, new Event("input", BUBBLING));
      return { box, choice: value };
    },
  });

  document.body.style.opacity = 0; // laid out, but not painted
  page.source.ask = async () => {};
  await draft.startNew(text);
  await settle();
  const steps = [];
  while (steps.length < count) {
    const [gesture, perform] = pick(kinds);
    draft.isShared = random(3) > 0;
    draft.say("");
    const [before, placed] = [draft.version, page.structure.machines.parts];
    const target = await perform();
    if (!target) continue;
    await settle();
    const message = draft.message?.text ?? find(".refusal")?.textContent ?? "";
    const drafts = [before, draft.version].map(({ text, content }) => ({ text, content }));
    const host = placed.findLast((one, index) => one.kind === "machine" && index <= placed.indexOf(target.box));
    steps.push({ gesture, ...target, host, message, variant: draft.variant, is_shared: draft.isShared, drafts });
  }
  const undone = [];
  for (const { drafts } of steps) {
    if (drafts[0].text === drafts[1].text) continue;
    page.undo();
    undone.push(await draft.settled());
  }
  return JSON.stringify({ steps, undone });
}
