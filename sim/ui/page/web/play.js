// The entry of the live page. A report has its own, with its data instead of a server.
import { live } from "./live.js";
import { start } from "./main.js";

start(live());
