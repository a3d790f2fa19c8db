// Entry point of the live page. Static reports use report.js, which reads embedded data instead of a server.
import { live } from "./live.js";
import { start } from "./main.js";

start(live());
