// Entry point of a static report: starts the page with the data embedded in the file.

import { start } from "./app";
import { reportSource, unpack } from "./data/report-source";

unpack(document.getElementById("baked")!).then((data) => start(reportSource(data)));
