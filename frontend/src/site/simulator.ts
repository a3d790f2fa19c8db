// The page's connection to the web worker that runs dsim.

import { Channel, type ChannelReply } from "../data/channel";
import { FAILED } from "./protocol";

export class Simulator extends Channel {
  constructor() {
    // Unlike a worker from a file, one from a blob inherits the page's Content-Security-Policy.
    const script = `import ${JSON.stringify(new URL("worker.js", import.meta.url))};`;
    const worker = new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })), { type: "module" });
    super((request) => worker.postMessage(request));
    const stop = (reason: string) => {
      worker.terminate();
      this.fail(`The simulator has stopped (${reason}). Reload the page, or use the installed dsim.`);
    };
    worker.onerror = (event) => stop(event.message ?? "its script cannot be loaded");
    worker.onmessage = ({ data }: MessageEvent<ChannelReply>) =>
      data[0] === FAILED ? stop(data[1]) : this.receive(data);
  }
}
