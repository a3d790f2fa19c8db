// Writes src/generated from the scenario schema: its types, and the outline behind the forms and the completion.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { compile } from "json-schema-to-typescript";

const { $defs } = JSON.parse(readFileSync("../scenarios/schema.json", "utf8"));
$defs.Variant = {
  allOf: [{ $ref: "#/$defs/ScenarioForm" }],
  properties: { replace: $defs.Variant.properties.replace },
};
const nodes = [];
const ids = new Map(); // reference or serialized node → its index; equal nodes are stored once

// Rules between keys, such as "either cpu or steps", declare nothing. The simulator checks them.
function withoutRules(part) {
  if (Array.isArray(part)) return part.map(withoutRules);
  if (typeof part !== "object" || part === null) return part;
  const rules = part.type === "object" && part.properties ? ["allOf", "oneOf", "anyOf", "if", "then", "else"] : [];
  const entries = Object.entries(part).filter(([key]) => !rules.includes(key));
  return Object.fromEntries(entries.map(([key, value]) => [key, withoutRules(value)]));
}
const definitions = withoutRules($defs);

function reference(path) {
  if (!ids.has(path)) {
    const node = {};
    ids.set(path, nodes.push(node) - 1);
    node.either = [outline(definitions[path.split("/").at(-1)])];
  }
  return ids.get(path);
}

function outline(part) {
  const isSchema = (one) => typeof one === "object";
  const outlines = (...parts) => [...new Set(parts.flat().filter(isSchema).map(outline))];
  const types = [part.type ?? []].flat();
  const properties = Object.entries(part.properties ?? {}).filter(([, value]) => value && !value.deprecated);
  const patterns = Object.entries(part.patternProperties ?? {}).filter(([pattern]) => !pattern.startsWith("^x-"));
  const fields = {
    keys: Object.fromEntries(properties.map(([key, value]) => [key, outline(value)])),
    other: outlines(part.additionalProperties, ...patterns.map(([, value]) => value)),
    items: outlines(part.items),
    either: outlines(part.anyOf, part.oneOf, part.allOf, part.then, part.else).concat(
      part.$ref ? reference(part.$ref) : [],
    ),
    values: types.includes("boolean") ? ["true", "false"] : (part.enum ?? [part.const ?? []].flat()).map(String),
    required: part.required,
    description: part.description,
    example: part.examples?.[0]?.toString(),
    defaults: part["x-defaults"],
    isText: !part.enum && types.some((type) => ["string", "number", "integer"].includes(type)),
    isChoice: part.maxProperties === 1,
  };
  const isSet = ([, value]) => value === true || (value && Object.keys(value).length);
  const node = Object.fromEntries(Object.entries(fields).filter(isSet));
  const text = JSON.stringify(node);
  if (!ids.has(text)) ids.set(text, nodes.push(node) - 1);
  return ids.get(text);
}

const root = reference("#/$defs/ScenarioForm");
mkdirSync("src/generated", { recursive: true });
writeFileSync(
  "src/generated/outline.ts",
  `import type { SchemaNode } from "../editor/schema";
export const ROOT = ${root};
export const NODES: SchemaNode[] = JSON.parse(${JSON.stringify(JSON.stringify(nodes))});
`,
);
const scenario = { ...definitions.ScenarioForm, patternProperties: undefined, title: "Scenario" };
writeFileSync(
  "src/generated/scenario.d.ts",
  await compile({ ...scenario, $defs: { ...definitions, Variant: { type: "object" } } }, "Scenario", {
    format: false,
    ignoreMinAndMaxItems: true,
  }),
);
