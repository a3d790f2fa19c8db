// What the widget in a notebook's cell offers to the page in its frame.

import type { ChannelReply, ChannelRequest } from "../data/channel";
import type { KeyValueStore } from "../state/storage";

export interface Bridge {
  /** The URL of each script and style sheet. */
  assets: Record<string, string>;
  storage: KeyValueStore;
  send(request: ChannelRequest): void;
  /** Set by the page. */
  onReply?(reply: ChannelReply): void;
}

export type PageFrame = HTMLIFrameElement & { bridge: Bridge };
