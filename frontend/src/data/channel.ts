// Numbered requests and their replies, for transports that pass messages. sim/ui/page/serving/channel.py answers them.

import type { Reply } from "./protocol";

export type ChannelRequest = [number: number, route: string, json: string];
/** An empty reply ends a request. */
export type ChannelReply = [number: number, json: string];
/** The number of the message that announces more controls. */
const NEW_CONTROLS = 0;

export class Channel {
  onNewControls = () => {};
  #send;
  #pending = new Map<number, (json: string) => void>();
  #requests;
  #failure = "";

  constructor(send: (request: ChannelRequest) => void, lastNumber = 0) {
    this.#send = send;
    this.#requests = lastNumber;
  }

  receive([number, json]: ChannelReply) {
    if (number === NEW_CONTROLS) this.onNewControls();
    else this.#pending.get(number)?.(json);
  }

  async request<T>(route: string, body: object): Promise<Reply<T>> {
    for await (const reply of this.stream<T>(route, body)) return reply;
    return { error: "The request was canceled." } as Reply<T>;
  }

  async *stream<T>(route: string, body: object, signal?: AbortSignal): AsyncGenerator<Reply<T>> {
    const number = ++this.#requests;
    const replies = this.#failure ? [this.#failure, ""] : [];
    let wake = () => {};
    this.#pending.set(number, (json) => replies.push(json) && wake());
    signal?.addEventListener("abort", () => wake());
    this.#send([number, route, JSON.stringify(body)]);
    try {
      while (!signal?.aborted && replies[0] !== "") {
        const json = replies.shift();
        if (json) yield JSON.parse(json);
        else await new Promise<void>((resolve) => (wake = resolve));
      }
    } finally {
      this.#pending.delete(number);
      this.#send([number, "cancel", ""]);
    }
  }

  /** Answer all pending and future requests with an error. */
  fail(error: string) {
    this.#failure ||= JSON.stringify({ error });
    for (const receive of this.#pending.values()) for (const json of [this.#failure, ""]) receive(json);
  }
}
