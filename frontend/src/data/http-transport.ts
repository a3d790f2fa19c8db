// The transport to the server of `dsim play`.

import type { Reply, Update } from "./protocol";
import type { RequestBody, Transport } from "./transport";
import { Disconnected } from "./transport";

export const httpTransport: Transport = {
  async request(route, body) {
    const response = await (body ? post(route, body) : connected(fetch(route)));
    return parse(await connected(response.text()));
  },

  async *ask(body, signal) {
    try {
      for await (const line of lines(await post("ask", body, signal))) {
        if (signal.aborted) return;
        if (line.trim()) yield parse<Update>(line);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  },

  subscribe(listener) {
    const changes = new EventSource("changes");
    const events = { file: "file", knobs: "knobs", error: "gone", open: "back" } as const;
    for (const [name, event] of Object.entries(events)) changes.addEventListener(name, () => listener(event));
  },
};

async function connected<T>(promise: Promise<T>) {
  try {
    return await promise;
  } catch (cause) {
    throw new Disconnected("The server cannot be reached.", { cause });
  }
}

function post(route: string, body: RequestBody, signal?: AbortSignal) {
  const headers = { "Content-Type": "application/json" };
  return connected(fetch(route, { method: "POST", headers, body: JSON.stringify(body), signal }));
}

// A restarted server does not recognize this page, and responds in plain text.
function parse<T>(text: string): Reply<T> {
  try {
    return JSON.parse(text);
  } catch {
    return { error: text } as Reply<T>;
  }
}

async function* lines(response: Response) {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await connected(reader.read());
    if (done) break;
    const parts = (rest + value).split("\n");
    rest = parts.pop() ?? "";
    yield* parts;
  }
  yield rest;
}
