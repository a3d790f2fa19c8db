// Writes src/generated from the scenario schema: its types, and the outline that the editor completes from.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { compile } from "json-schema-to-typescript";

const schema = JSON.parse(readFileSync("../scenarios/schema.json", "utf8"));
const nodes = [];
const ids = new Map(); // reference or serialized node → its index; equal nodes are stored once

function reference(path) {
  if (!ids.has(path)) {
    const node = {};
    ids.set(path, nodes.push(node) - 1);
    node.either = [
      outline(
        path
          .split("/")
          .slice(1)
          .reduce((parent, key) => parent[key], schema),
      ),
    ];
  }
  return ids.get(path);
}

// A list stands for its items, so paths consist of keys only.
function outline(part) {
  const outlines = (...parts) => [
    ...new Set(
      parts
        .flat()
        .filter((one) => typeof one === "object")
        .map(outline),
    ),
  ];
  const fields = {
    keys: Object.fromEntries(
      Object.entries(part.properties ?? {})
        .filter(([, value]) => value && !value.deprecated)
        .map(([key, value]) => [key, outline(value)]),
    ),
    other: outlines(part.additionalProperties, Object.values(part.patternProperties ?? {})),
    either: outlines(part.anyOf, part.oneOf, part.allOf, part.then, part.else, part.items).concat(
      part.$ref ? reference(part.$ref) : [],
    ),
    values:
      part.type === "boolean"
        ? ["true", "false"]
        : (part.enum ?? [part.const]).filter((value) => typeof value === "string"),
  };
  const node = Object.fromEntries(Object.entries(fields).filter(([, value]) => Object.keys(value).length));
  const text = JSON.stringify(node);
  if (!ids.has(text)) ids.set(text, nodes.push(node) - 1);
  return ids.get(text);
}

// This branch of the schema also admits files whose includes or variants supply required keys.
const scenario = schema.then;
const root = outline(schema);
mkdirSync("src/generated", { recursive: true });
writeFileSync(
  "src/generated/outline.ts",
  `export interface SchemaNode { keys?: Record<string, number>; other?: number[]; either?: number[]; values?: string[] }
export const ROOT = ${root};
export const NODES: SchemaNode[] = ${JSON.stringify(nodes)};
`,
);
writeFileSync(
  "src/generated/scenario.d.ts",
  await compile({ ...scenario, $defs: schema.$defs, title: "Scenario" }, "Scenario", {
    format: false,
    ignoreMinAndMaxItems: true,
  }),
);
