// The entry of a report: the page with what its file holds.
import { baked, unpack } from "./baked.js";
import { start } from "./main.js";

unpack(document.getElementById("baked")).then((data) => start(baked(data)));
