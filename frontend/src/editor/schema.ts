// Navigates the outline of the scenario schema, which sim/ui/page/editing/schema_outline.py provides as data.

/** Numbers are indexes of other nodes. */
export interface SchemaNode {
  keys?: Record<string, number>;
  /** The values of keys that the user names. */
  other?: number[];
  items?: number[];
  either?: number[];
  values?: string[];
  /** The line that explains each value or kind, in the order in which a menu offers them. */
  choices?: Record<string, string>;
  required?: string[];
  description?: string;
  example?: string;
  /** What applies if the key is left out: by product or version, and under "" for all others. */
  defaults?: Record<string, string>;
  isText?: boolean;
  /** The mapping has a single key, which selects a kind. */
  isChoice?: boolean;
  /** In the root: the keys of each built-in profile. */
  profiles?: Record<string, unknown>;
}

/** All forms that a value may take. */
export type Schema = SchemaNode[];

const ROOT = 0;
let nodes: SchemaNode[] = [];

/** Call this before any other function of this module. */
export function setSchemaOutline(outline: SchemaNode[]) {
  nodes = outline;
}

function alternatives(ids: number[]): Schema {
  const reached = new Set(ids);
  for (const id of reached) for (const next of nodes[id].either ?? []) reached.add(next);
  return [...reached].map((id) => nodes[id]);
}

export function childSchema(schema: Schema, key: string | number): Schema {
  if (typeof key === "number") return alternatives(schema.flatMap(({ items = [] }) => items));
  const declared = schema.flatMap(({ keys = {} }) => (Object.hasOwn(keys, key) ? [keys[key]] : []));
  return alternatives(declared.length ? declared : schema.flatMap(({ other = [] }) => other));
}

export const builtInProfiles = () => nodes[ROOT]?.profiles ?? {};
export const schemaAt = (path: (string | number)[]) => path.reduce(childSchema, alternatives([ROOT]));
export const keysOf = (schema: Schema) => [...new Set(schema.flatMap(({ keys = {} }) => Object.keys(keys)))];
export const valuesOf = (schema: Schema) => [...new Set(schema.flatMap(({ values = [] }) => values))];
export const choicesOf = (schema: Schema) => schema.find((node) => node.choices)?.choices;
export const exampleOf = (schema: Schema) => schema.find((node) => node.example)?.example;
export const descriptionOf = (schema: Schema) =>
  schema.find((node) => node.description)?.description?.replaceAll("`", "");
export function defaultOf(schema: Schema, product: string) {
  const { defaults = {} } = schema.find((node) => node.defaults) ?? {};
  const known = [product, product.split("@")[1], ""].find((name) => Object.hasOwn(defaults, name));
  return known === undefined ? (Object.keys(defaults).length ? "by product" : "none") : defaults[known];
}
