// Entry point of the live page in a notebook's cell. Its requests reach the kernel through widget.ts.

import { start } from "../app";
import { Channel } from "../data/channel";
import { liveSource } from "../data/live-source";
import type { Update } from "../data/protocol";
import { liveTools } from "../live-tools";
import type { PageFrame } from "./bridge";

const { bridge } = frameElement as PageFrame;
// All views of a widget get all replies, so each numbers its requests from a random start.
const channel = new Channel(bridge.send, crypto.getRandomValues(new Uint32Array(1))[0] * 2 ** 20);
bridge.onReply = (reply) => channel.receive(reply);
window.kernelStorage = bridge.storage;
document.body.classList.add("notebook");
// Leaving loses no edits here, so the canvas need not ask for confirmation.
addEventListener("beforeunload", (event) => event.stopImmediatePropagation());

const source = liveSource({
  request: (route, body) => channel.request(route, body ?? {}),
  ask: (body, signal) => channel.stream<Update>("ask", body, signal),
  subscribe(listener) {
    channel.onNewControls = () => listener("knobs");
  },
});
start(source, (page) => liveTools(page, source, (name) => bridge.assets[name]));
