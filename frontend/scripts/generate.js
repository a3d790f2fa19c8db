// Writes the types of scenarios to src/generated, for the type check. The built scripts do not depend on them.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { compile } from "json-schema-to-typescript";

const { $defs } = JSON.parse(readFileSync("../scenarios/schema.json", "utf8"));

// Rules between keys, such as "either cpu or steps", declare nothing. The simulator checks them.
function withoutRules(part) {
  if (Array.isArray(part)) return part.map(withoutRules);
  if (typeof part !== "object" || part === null) return part;
  const rules = part.type === "object" && part.properties ? ["allOf", "oneOf", "anyOf", "if", "then", "else"] : [];
  const entries = Object.entries(part).filter(([key]) => !rules.includes(key));
  return Object.fromEntries(entries.map(([key, value]) => [key, withoutRules(value)]));
}
const definitions = withoutRules($defs);

mkdirSync("src/generated", { recursive: true });
const scenario = { ...definitions.ScenarioForm, patternProperties: undefined, title: "Scenario" };
writeFileSync(
  "src/generated/scenario.d.ts",
  await compile({ ...scenario, $defs: { ...definitions, Variant: { type: "object" } } }, "Scenario", {
    format: false,
    ignoreMinAndMaxItems: true,
  }),
);
