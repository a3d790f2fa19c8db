// Entry point of a unit of the course. sim/ui/site/pages.py writes a template for each unit.

import { make } from "../common/dom";
import { showProgress } from "./gallery";

const number = new URLSearchParams(location.search).get("open") ?? "1";
const template = [...document.querySelectorAll("template")].find(({ dataset }) => dataset.unit === number);
document.querySelector("main")!.append(template?.content ?? make("h1", {}, `This course has no unit ${number}.`));
document.title = `${document.querySelector("h1")!.textContent} · dsim`;
addEventListener("pageshow", showProgress);
