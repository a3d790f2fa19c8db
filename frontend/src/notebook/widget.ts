// The anywidget module of `sim.play`; sim/ui/notebook/widget.py is its other half.
// The page runs in a frame, so that its styles and keys do not interfere with the notebook's.

import type { ChannelReply } from "../data/channel";
import type { Bridge } from "./bridge";

type Texts = Record<string, string>;
type Message = { reply: ChannelReply } | { view: string; html: string; assets: Texts; stored: Texts };

interface Model {
  send(message: object): void;
  on(event: "msg:custom", listener: (message: Message) => void): void;
  off(event: "msg:custom", listener: (message: Message) => void): void;
}

const MIN_WIDTH = 1100; // in pixels; in a narrower cell, the page is scaled down to keep its layout
const HEIGHT = 760;

function render({ model, el }: { model: Model; el: HTMLElement }) {
  const view = crypto.getRandomValues(new Uint32Array(4)).join();
  const stored: Texts = {};
  const bridge: Bridge = {
    assets: {},
    storage: kernelStorage(model, stored),
    send: (request) => model.send({ request }),
  };
  const frame = Object.assign(document.createElement("iframe"), { title: "dsim", bridge });
  frame.style.cssText = `position: absolute; height: ${HEIGHT}px; border: 0; transform-origin: 0 0`;
  el.style.cssText =
    "position: relative; overflow: hidden; width: 100%; border: 1px solid #8884; box-sizing: border-box";
  el.textContent = "Waiting for the kernel. If it has been restarted, run this cell again.";
  const resizing = new ResizeObserver(() => fit(frame, el));

  function receive(message: Message) {
    if ("reply" in message) return bridge.onReply?.(message.reply);
    if (message.view !== view) return;
    Object.assign(stored, message.stored);
    for (const [name, text] of Object.entries(message.assets)) {
      const type = name.endsWith(".css") ? "text/css" : "text/javascript";
      bridge.assets[name] = URL.createObjectURL(new Blob([text], { type }));
    }
    frame.srcdoc = message.html.replaceAll(/web\/([\w.-]+)/g, (_, name) => bridge.assets[name]);
    el.replaceChildren(frame);
    fit(frame, el);
    resizing.observe(el);
  }

  const detach = () => model.send({ detach: view });
  model.on("msg:custom", receive);
  model.send({ attach: view });
  addEventListener("pagehide", detach);
  return () => {
    removeEventListener("pagehide", detach);
    model.off("msg:custom", receive);
    resizing.disconnect();
    for (const address of Object.values(bridge.assets)) URL.revokeObjectURL(address);
    detach();
  };
}

function fit(frame: HTMLElement, cell: HTMLElement) {
  const scale = Math.min(cell.clientWidth / MIN_WIDTH, 1) || 1;
  frame.style.width = `${100 / scale}%`;
  frame.style.transform = `scale(${scale})`;
  requestAnimationFrame(() => (cell.style.height = `${HEIGHT * scale}px`));
}

// The user's edits are kept in the kernel, where Python reads them, and where they survive a reload.
// They are messages, because updates of a widget's state are throttled, and a cell could overtake them.
function kernelStorage(model: Model, stored: Texts): Bridge["storage"] {
  return {
    getItem: (key) => stored[key] ?? null,
    setItem(key, value) {
      stored[key] = value;
      model.send({ store: [key, value] });
    },
  };
}

export default { render };
