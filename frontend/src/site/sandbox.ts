// Starts the worker of a lab inside a sandboxed frame. The worker inherits the frame's Content-Security-Policy, which
// allows no address at all, and has an opaque origin, so the site's storage is out of its reach too.
// sim/ui/site/pages.py writes the frame.

import { make } from "../common/dom";
import { assetAddress, fetchAsset } from "./assets";
import { FAILED } from "./protocol";
import type { Launcher } from "./simulator";

const FILES = ["pyodide.js", "pyodide.asm.js", "pyodide-lock.json", "interpreter.bin", "library.bin", "packages.bin"];

export const sandboxedWorker: Launcher = (receive) => {
  const { port1: near, port2: far } = new MessageChannel();
  const frame = make("iframe", { sandbox: "allow-scripts", src: assetAddress("sandbox.html"), hidden: true });
  near.onmessage = ({ data }) => receive(data);
  Promise.all([
    fetchAsset("lab-worker.js").then((response) => response.text()),
    Promise.all(FILES.map(async (name) => [name, await (await fetchAsset(name)).blob()])),
    new Promise((resolve) => (frame.onload = resolve)),
  ]).then(
    ([script, files]) => frame.contentWindow?.postMessage({ script, files: Object.fromEntries(files) }, "*", [far]),
    (error) => receive([FAILED, String(error)]),
  );
  document.body.append(frame);
  return {
    postMessage: (request) => near.postMessage(request),
    terminate() {
      near.close();
      frame.remove();
    },
  };
};
