// Runs in a web worker: loads Pyodide and dsim, and passes the page's requests to Python as data.

import type { ChannelReply, ChannelRequest } from "../data/channel";
import { FAILED } from "./protocol";

interface Pyodide {
  FS: { mkdirTree(path: string): void; writeFile(path: string, data: Uint8Array, options: object): void };
  runPython(
    code: string,
  ): (send: (...reply: ChannelReply) => void, runsCode: boolean) => (...request: ChannelRequest) => void;
}

interface Files {
  read(name: string): Promise<Response>;
  module(name: string): Promise<{ default: unknown; loadPyodide(options: object): Promise<Pyodide> }>;
}

interface Port {
  postMessage(reply: ChannelReply): void;
  onmessage: ((event: MessageEvent<ChannelRequest>) => void) | null;
}

const FOLDER = "https://pyodide.invalid/"; // never requested: `load` answers for it
// This works around two bugs of Pyodide 314.0.8:
// - The interpreter crashes when its garbage collector clears a `methodcaller` in a reference cycle.
// - Long ASCII strings above the first 2 GB of memory arrive garbled. A no-break space selects another conversion.
const START = `
import operator, sys
operator.methodcaller = lambda name, /, *args, **kwargs: lambda target: getattr(target, name)(*args, **kwargs)
sys.path.append("/app")
from sim.core.startup import enable_garbage_collector, prepare_for_imports
prepare_for_imports()
from sim.ui.site.worker import SiteWorker
enable_garbage_collector()
lambda send, runs_code: SiteWorker(lambda number, reply: send(number, reply + chr(0xA0)), runs_code=runs_code).receive
`;

async function download(files: Files, name: string, type = "application/octet-stream") {
  const response = await files.read(name);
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

async function load(files: Files, options: object) {
  const packages = download(files, "packages.bin").then((response) => response.arrayBuffer());
  const [{ loadPyodide }, module, lockFileContents, interpreter, library] = await Promise.all([
    files.module("pyodide.js"),
    files.module("pyodide.asm.js"),
    download(files, "pyodide-lock.json").then((response) => response.json()),
    download(files, "interpreter.bin", "application/wasm"),
    download(files, "library.bin"),
  ]);
  // Pyodide fetches these two itself. This way they are compressed and have the right type, whatever the host does.
  const responses: Record<string, Response> = { "pyodide.asm.wasm": interpreter, "python_stdlib.zip": library };
  self.fetch = async (url) => responses[String(url).slice(FOLDER.length)] ?? Response.error();
  const pyodide = await loadPyodide({
    indexURL: FOLDER,
    createPyodideModule: module.default,
    lockFileContents,
    env: { DSIM_STORE: "off", PYTHONHASHSEED: "0" },
    ...options,
  });
  unpack(pyodide, new Uint8Array(await packages));
  Object.assign(self, { pyodide }); // for tests and benchmarks
  return pyodide.runPython(START);
}

export function serve(port: Port, files: Files, runsCode: boolean) {
  const send = (...[number, json]: ChannelReply) => port.postMessage([number, json.trimEnd()]);
  const loaded = load(files, runsCode ? { stdout() {} } : {}).then((start) => start(send, runsCode));
  port.onmessage = async ({ data }) => (await loaded)(...data);
  addEventListener("unhandledrejection", ({ reason }) => send(FAILED, String(reason).trim().split("\n").at(-1) ?? ""));
}
