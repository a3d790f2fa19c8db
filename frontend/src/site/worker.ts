// Entry point of the web worker: loads Pyodide and dsim, and passes the page's requests to Python as data.

import type { ChannelReply, ChannelRequest } from "../data/channel";
import { FAILED } from "./protocol";

interface Pyodide {
  FS: { mkdirTree(path: string): void; writeFile(path: string, data: Uint8Array, options: object): void };
  runPython(code: string): (send: (...reply: ChannelReply) => void) => (...request: ChannelRequest) => void;
}

const START = `
import sys
sys.path.append("/app")
from sim.core.startup import enable_garbage_collector, prepare_for_imports
prepare_for_imports()
from sim.ui._site.worker import SiteWorker
enable_garbage_collector()
lambda send: SiteWorker(send).receive
`;

const address = (name: string) => new URL(name, import.meta.url).href;
const send = (...reply: ChannelReply) => postMessage(reply);

async function download(name: string, type = "application/octet-stream") {
  const response = await fetch(address(name));
  if (!response.ok) throw new Error(`${name}: HTTP status ${response.status}`);
  const body = name.endsWith(".bin") ? response.body?.pipeThrough(new DecompressionStream("gzip")) : response.body;
  return new Response(body, { headers: { "Content-Type": type } });
}

// The archive is a line of JSON with the names and sizes of the files, followed by their contents.
function unpack({ FS }: Pyodide, archive: Uint8Array) {
  let offset = archive.indexOf(10) + 1;
  const index: [string, number][] = JSON.parse(new TextDecoder().decode(archive.subarray(0, offset)));
  for (const folder of new Set(index.map(([name]) => name.replace(/[^/]*$/, "")))) FS.mkdirTree(`/app/${folder}`);
  for (const [name, size] of index)
    FS.writeFile(`/app/${name}`, archive.subarray(offset, (offset += size)), { canOwn: true });
}

async function load() {
  const packages = download("packages.bin").then((response) => response.arrayBuffer());
  const [{ loadPyodide }, module, lockFileContents, interpreter, library] = await Promise.all([
    import(address("pyodide.js")),
    import(address("pyodide.asm.js")),
    download("pyodide-lock.json").then((response) => response.json()),
    download("interpreter.bin", "application/wasm"),
    download("library.bin"),
  ]);
  // Pyodide fetches these two itself. This way they are compressed and have the right type, whatever the host does.
  const responses = { [address("pyodide.asm.wasm")]: interpreter, [address("python_stdlib.zip")]: library };
  self.fetch = async (url) => responses[String(url)] ?? Response.error();
  const pyodide: Pyodide = await loadPyodide({
    indexURL: address("."),
    createPyodideModule: module.default,
    lockFileContents,
    env: { DSIM_STORE: "off" },
  });
  unpack(pyodide, new Uint8Array(await packages));
  Object.assign(self, { pyodide }); // for tests and benchmarks
  return pyodide.runPython(START)(send);
}

const loaded = load();
addEventListener("message", async ({ data }: MessageEvent<ChannelRequest>) => (await loaded)(...data));
addEventListener("unhandledrejection", ({ reason }) => send(FAILED, String(reason).trim().split("\n").at(-1) ?? ""));
