// Entry point of the web worker that runs a lab's code. It has no network, so its first message brings all its files.

import { serve } from "./runtime";

self.onmessage = ({ data: files, ports: [port] }: MessageEvent<Record<string, Blob>>) => {
  const module = (name: string) => import(URL.createObjectURL(new Blob([files[name]], { type: "text/javascript" })));
  serve(port, { read: async (name) => new Response(files[name]), module }, true);
};
