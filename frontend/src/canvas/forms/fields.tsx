// Form fields for any value of a scenario. Their keys, choices, examples and help all come from the schema.

import { ArrowUp, ChevronRight, X } from "lucide-react";
import { useState } from "react";
import type { Path } from "../../data/protocol";
import {
  childSchema,
  choicesOf,
  defaultOf,
  descriptionOf,
  exampleOf,
  keysOf,
  type Schema,
  schemaAt,
  valuesOf,
} from "../../editor/schema";
import { at, equal, inline, isMapping, names } from "../model/tree";
import { IconButton, Menu } from "../panels/buttons";
import { TextInput, useForm } from "./form";
import { namesFor } from "./suggestions";
import { choiceText, labelOf, shownText, typedYaml } from "./wording";

const MAX_BLANK = 6; // a new mapping shows at most this many of its keys; a menu has the rest
const MAX_PLACEHOLDER = 20; // characters that fit into a field; the help gives a longer default
const MAX_OPEN = 130; // characters of YAML up to which a nested value starts expanded

const asOptions = (schema: Schema, keys: string[], path: Path = []) =>
  keys.map((value) => ({ value, label: labelOf([...path, value]), hint: descriptionOf(childSchema(schema, value)) }));

const explained = (choices: Record<string, string>) =>
  Object.entries(choices).map(([value, hint]) => ({ value, label: choiceText(value), hint }));

/** Return the mappings of a schema that allow all these keys. */
function fitting(schema: Schema, present: string[]) {
  const declaring = schema.filter(({ keys }) => keys && present.every((key) => Object.hasOwn(keys, key)));
  return declaring.length ? declaring : schema.filter(({ keys, other }) => keys || other);
}

interface FieldsProps {
  path: Path;
  /** Keys that come first, even if they are not set. */
  featured?: string[];
  hidden?: string[];
  /** The values that apply where this mapping sets none. */
  inherited?: unknown;
  /** The product whose defaults apply, if it is not the mapping's own key. */
  product?: string;
}

/** The entries of a mapping. */
export function Fields({ path, featured, hidden = [], inherited, product }: FieldsProps) {
  const [added, setAdded] = useState<string[]>([]);
  const present = names(at(useForm().design, ...path));
  const schema = fitting(schemaAt(path), present).filter(({ isChoice }) => !isChoice);
  const allowed = keysOf(schema).filter((key) => !hidden.includes(key));
  const [first] = useState(featured ?? (present.length || schema.length > 1 ? [] : allowed.slice(0, MAX_BLANK)));
  const required = schema.length === 1 ? (schema[0].required ?? []) : [];
  const leading = [...(featured ?? first), ...required].filter((key) => allowed.includes(key));
  const shown = [...new Set([...leading, ...present, ...added])].filter((key) => !hidden.includes(key));
  const add = (key: string) => key && setAdded([...added, key]);
  return (
    <div className="fields">
      {shown.map((key) => (
        <Field
          key={key}
          path={[...path, key]}
          inherited={at(inherited, key)}
          product={product}
          isNew={added.includes(key)}
        />
      ))}
      <Menu
        label="Add a setting"
        options={asOptions(schema, allowed.filter((key) => !shown.includes(key)).sort(), path)}
        choose={add}
      />
      {schema.some(({ other }) => other) && (
        <TextInput label={`Add to ${path.at(-1)}`} placeholder="+ Add a name" value="" commit={add} />
      )}
    </div>
  );
}

/** Names that the user has chosen stay as they are. */
function plainLabel(path: Path) {
  const key = String(path.at(-1));
  return keysOf(schemaAt(path.slice(0, -1))).includes(key) ? labelOf(path) : key;
}

interface FieldProps {
  path: Path;
  label?: string;
  inherited?: unknown;
  product?: string;
  isNew?: boolean;
}

/** One value: a line that accepts any YAML, and below it the fields of its parts. */
export function Field({ path, label = plainLabel(path), inherited, product, isNew }: FieldProps) {
  const key = String(path.at(-1));
  const { design, submit, refused } = useForm();
  const [value, schema] = [at(design, ...path), schemaAt(path)];
  const [values, example, description] = [valuesOf(schema), exampleOf(schema), descriptionOf(schema)];
  const choices = choicesOf(schema);
  const isText = schema.some((node) => node.isText);
  const hasParts =
    typeof value === "object" || schema.some(({ keys, other, items }) => keys || other || (items && !isText));
  const isNested = [value].flat().some(isMapping);
  const isEssential = ["steps", "endpoints", "run"].includes(key) || typeof path.at(-2) === "number";
  const [toggled, setOpen] = useState<boolean>();
  const isOpen =
    hasParts &&
    (toggled ??
      ((isNew && !isText) ||
        (isNested &&
          (isEssential ||
            (path.length > 1 && shownText(path, value) === inline(value) && inline(value).length < MAX_OPEN)))));
  // Kinds that all have required settings cannot be chosen by their name alone.
  const { kinds } = kindOf(schema, value);
  const needsKind =
    kinds.length > 0 &&
    typeof value !== "object" &&
    values.join() === "none" &&
    schema.every(({ keys, isChoice }) => !keys || isChoice);
  const isProse = path.length === 1 && isText && !isNested;
  function commit(text: string) {
    if (path.slice(-2).join() === "retry,attempts" && text === "1") submit({ path: path.slice(0, -1), value: "none" });
    else submit(!text ? { path } : isProse ? { path, value: text } : { path, yaml: typedYaml(path, text, value) });
  }
  const isInPreset = path
    .slice(0, -1)
    .some((name, index) => path[index - 1] === "retry" && !["backoff", "budget"].includes(String(name)));
  const usual = isInPreset
    ? "as in the preset"
    : key === "retry"
      ? "1"
      : defaultOf(schema, product ?? String(path.at(-2)));
  const placeholder = choiceText(inherited === undefined ? usual : shownText(path, inherited));
  const brief = placeholder.length > MAX_PLACEHOLDER ? "automatic" : placeholder;
  return (
    <div className="field">
      <div className="field-row">
        {hasParts ? (
          <button
            type="button"
            className="key"
            title={description}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            <ChevronRight />
            {label}
          </button>
        ) : (
          <span className="key" title={description}>
            {label}
          </span>
        )}
        {needsKind || (isOpen && (typeof value === "object" || (!isText && value === undefined && !values.length))) ? (
          <Kind path={path} />
        ) : choices && typeof value !== "object" ? (
          <Menu
            label={label}
            setting={{ name: key, text: choiceText(inline(value)) || brief, isSet: value !== undefined }}
            options={explained(choices)}
            choose={commit}
          />
        ) : key !== "retry" && values.length && (!isText || values.length > 3) && typeof value !== "object" ? (
          <select
            name={key}
            aria-label={label}
            className={value === undefined ? "unset" : ""}
            value={inline(value)}
            onChange={({ target }) => commit(target.value)}
          >
            <option value="">{brief}</option>
            {[...new Set([...values, example ?? "", inline(value)])].filter(Boolean).map((text) => (
              <option key={text} value={text}>
                {choiceText(text)}
              </option>
            ))}
          </select>
        ) : (
          <TextInput
            name={key}
            label={label}
            value={shownText(path, value)}
            commit={commit}
            placeholder={brief}
            suggestions={[...namesFor(design, path), ...values]}
            isInvalid={equal(refused, path)}
            takesFocus={isNew && value === undefined}
          />
        )}
        {value !== undefined && <IconButton icon={X} label={`Remove ${label}`} onClick={() => submit({ path })} />}
        {(description || example) && (
          <small className="help">
            {description}
            {placeholder.length > MAX_PLACEHOLDER && `. Default: ${placeholder}.`}
            {example && (
              <>
                {" "}
                <code>e.g. {example}</code>
              </>
            )}
          </small>
        )}
      </div>
      {isOpen && (
        <div className="nested">
          <Parts path={path} inherited={inherited} />
        </div>
      )}
    </div>
  );
}

/** Return the kind that a value selects, as in `codel` or `{codel: {…}}`. */
function kindOf(schema: Schema, value: unknown) {
  const kinds = keysOf(schema.filter(({ isChoice }) => isChoice));
  const [name, ...others] = typeof value === "string" ? [value] : names(value);
  return { kinds, kind: kinds.includes(name) && !others.length ? name : undefined };
}

/** The menu that changes the kind of a value. Settings that the new kind also has are kept. */
export function Kind({ path, label = `Kind of ${path.at(-1)}` }: { path: Path; label?: string }) {
  const { design, submit } = useForm();
  const [value, schema] = [at(design, ...path), schemaAt(path)];
  const { kinds, kind } = kindOf(schema, value);
  if (!kinds.length) {
    const mayBeEmpty = value === undefined && schema.some(({ keys, required }) => keys && !required);
    return mayBeEmpty ? (
      <button type="button" onClick={() => submit({ path, value: {} })}>
        Use the defaults
      </button>
    ) : (
      <span />
    );
  }
  function choose(name: string) {
    const old = kind ? at(value, kind) : value;
    const kept = keysOf(childSchema(schema, name)).flatMap((key) => {
      const queues = ["queues", "topics"].includes(key) ? names(at(old, "queues") ?? at(old, "topics")) : [];
      const setting =
        at(old, key) ?? (queues.length ? Object.fromEntries(queues.map((queue) => [queue, {}])) : undefined);
      return setting === undefined ? [] : [[key, setting]];
    });
    const example = exampleOf(schema)?.match(/^\{(\w+): (.*)\}$/);
    if (!kept.length && !valuesOf(schema).includes(name) && example?.[1] === name.split("@")[0])
      return submit({ path, yaml: `{${name}: ${example[2]}}` });
    submit({
      path,
      value: !kept.length && valuesOf(schema).includes(name) ? name : { [name]: Object.fromEntries(kept) },
    });
  }
  const choices = choicesOf(schema);
  if (choices) {
    const setting = { name: String(path.at(-1)), text: choiceText(kind ?? "custom"), isSet: Boolean(kind) };
    return <Menu label={label} setting={setting} options={explained(choices)} choose={choose} />;
  }
  return (
    <select
      aria-label={label}
      className={kind ? "" : "unset"}
      value={kind ?? ""}
      onChange={({ target }) => choose(target.value)}
    >
      {!kind && <option value="">{isMapping(value) ? "custom" : "choose a kind"}</option>}
      {[...new Set([...kinds, ...valuesOf(schema)])].map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}

function Parts({ path, inherited }: { path: Path; inherited: unknown }) {
  const [value, schema] = [at(useForm().design, ...path), schemaAt(path)];
  const { kinds, kind } = kindOf(schema, value);
  if (Array.isArray(value) || (value === undefined && schema.some(({ items }) => items))) return <Items path={path} />;
  if (kind) {
    const hasKeys = keysOf(childSchema(schema, kind)).length && isMapping(at(value, kind) ?? {});
    return hasKeys ? <Fields key={kind} path={[...path, kind]} /> : <Field path={[...path, kind]} />;
  }
  const isPlain =
    isMapping(value) || !kinds.length || (value === undefined && schema.some((node) => node.keys && !node.isChoice));
  return isPlain ? <Fields path={path} inherited={inherited} /> : <Kind path={path} />;
}

/** The items of a list, such as steps. */
function Items({ path }: { path: Path }) {
  const { design, submit } = useForm();
  const [newKind, setNewKind] = useState("");
  const items = (at(design, ...path) ?? []) as unknown[];
  const schema = schemaAt([...path, 0]);
  const kinds = [
    ...new Set(schema.flatMap((node) => (node.required ?? keysOf([node])).slice(0, node.isChoice ? undefined : 1))),
  ];
  const [count, setCount] = useState(items.length);
  if (count !== items.length) {
    setCount(items.length);
    setNewKind("");
  }
  const raise = (index: number) =>
    submit({ path, value: items.toSpliced(index - 1, 2, items[index], items[index - 1]) });
  return (
    <div className="fields">
      {items.map((item, index) => (
        <div className="item" key={`${index} ${names(item)[0]}`}>
          {isMapping(item) ? (
            <Fields path={[...path, index]} />
          ) : (
            <Field path={[...path, index]} label={`${index + 1}`} />
          )}
          <span className="item-tools">
            {index > 0 && <IconButton icon={ArrowUp} label="Move up" onClick={() => raise(index)} />}
            <IconButton icon={X} label="Remove this item" onClick={() => submit({ path: [...path, index] })} />
          </span>
        </div>
      ))}
      {newKind && <Field key={newKind} path={[...path, items.length, newKind]} isNew />}
      <Menu
        label={kinds.includes("cpu") ? "Add a step" : "Add an item"}
        options={asOptions(schema, kinds)}
        choose={setNewKind}
      />
      {!kinds.length && (
        <TextInput
          label="Add an item"
          placeholder="+ Add an item"
          value=""
          commit={(yaml) => submit({ path: [...path, items.length], yaml })}
        />
      )}
    </div>
  );
}
