// Entry point of a static report: starts the page with the data embedded in the file.
import { baked, unpack } from "./baked.js";
import { start } from "./main.js";

unpack(document.getElementById("baked")).then((data) => start(baked(data)));
