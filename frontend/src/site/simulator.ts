// The page's connection to the web worker that runs dsim.

import { Channel, type ChannelReply, type ChannelRequest } from "../data/channel";
import { FAILED } from "./protocol";

/** Starts a worker that passes its replies to `receive`. */
export type Launcher = (receive: (reply: ChannelReply) => void) => {
  postMessage(request: ChannelRequest): void;
  terminate(): void;
};

const plainWorker: Launcher = (receive) => {
  // Unlike a worker from a file, one from a blob inherits the page's Content-Security-Policy.
  const script = `import ${JSON.stringify(new URL("worker.js", import.meta.url))};`;
  const worker = new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })), { type: "module" });
  worker.onerror = (event) => receive([FAILED, event.message ?? "its script cannot be loaded"]);
  worker.onmessage = ({ data }) => receive(data);
  return worker;
};

export class Simulator extends Channel {
  isStopped = false;
  #worker;

  constructor(launch = plainWorker) {
    super((request) => this.#worker.postMessage(request));
    this.#worker = launch((reply): void =>
      reply[0] === FAILED
        ? this.stop(`The simulator has stopped (${reply[1]}). Reload the page, or use the installed dsim.`)
        : this.receive(reply),
    );
  }

  /** End the worker, even in an endless loop. All requests fail with this message. */
  stop(message: string) {
    this.isStopped = true;
    this.#worker.terminate();
    this.fail(message);
  }
}
