// The settings of a part. The few that matter most come first.

import type { Path } from "../../data/protocol";
import type { Draft } from "../draft";
import { Field, Fields, Kind } from "../forms/fields";
import { useForm } from "../forms/form";
import { FEATURED } from "../forms/wording";
import { stepsOf } from "../model/connections";
import { endpointsOf, graphOf, type Part } from "../model/graph";
import { chargesOf, toggleCharge } from "../model/patterns";
import { profileKeys } from "../model/profiles";
import { at, isMapping } from "../model/tree";

export function PartSettings({ draft, id }: { draft: Draft; id: string }) {
  const { design } = useForm();
  const part = graphOf(design).parts.find((one) => one.id === id)!;
  const { kind, role, path, settings, product } = part;
  const client = profileKeys(design, path, "client");
  if (kind === "users") return <Policy path={path} leading={["arrivals"]} trailing={["slo"]} inherited={client} />;
  if (role) {
    const policy = [...path, "calls", "default"];
    return (
      <>
        <Field path={[...path, "profile"]} />
        <Field path={[...path, "instances"]} />
        {role === "cdn" ? (
          <Fields path={[...policy, "cache", "local"]} />
        ) : (
          <Policy path={policy} trailing={["health"]} inherited={client} />
        )}
        <h3>Its servers</h3>
        <Fields
          path={path}
          featured={[]}
          hidden={["profile", "instances", "steps", "endpoints", "calls"]}
          inherited={profileKeys(design, path, "service")}
        />
      </>
    );
  }
  if (kind === "service") return <ServiceSettings draft={draft} part={part} />;
  return (
    <>
      <div className="field-row">
        <span className="key">Product</span>
        <Kind path={path} label="Product" />
      </div>
      <Fields key={product} path={settings} featured={at(FEATURED, product) as string[] | undefined} />
      {isMapping(at(design, ...settings, "shards")) && <p className="soft">Each shard has its own servers.</p>}
    </>
  );
}

function ServiceSettings({ draft, part }: { draft: Draft; part: Part }) {
  const { design } = useForm();
  const handler = ["steps", "endpoints", "process"].filter((key) => at(design, ...part.path, key));
  const endpoints = handler.includes("endpoints") ? endpointsOf(design, part) : [undefined];
  return (
    <>
      <Fields
        path={part.path}
        featured={["profile", "instances", "cores", ...(handler.length ? handler : ["cpu", "io"]), "concurrency"]}
        hidden={["consume", ...(handler.length ? [] : ["steps"])]}
        inherited={{
          cores: at(design, ...part.path, "nodes") ? "the machine's" : 1,
          ...profileKeys(design, part.path, "service"),
        }}
      />
      {!handler.length && (
        <button type="button" className="pattern" onClick={() => draft.change((next) => void stepsOf(next, part))}>
          Edit as a list of steps
        </button>
      )}
      {!handler.includes("process") &&
        endpoints.map((endpoint) => (
          <label className="check" key={endpoint ?? ""} title="dsim then counts the customers who are charged twice">
            <input
              type="checkbox"
              checked={chargesOf(design, part, endpoint).length > 0}
              onChange={() => draft.change((next) => toggleCharge(next, part, endpoint))}
            />
            {endpoint ?? "This step"} charges the customer
          </label>
        ))}
    </>
  );
}

interface PolicyProps {
  path: Path;
  leading?: string[];
  trailing?: string[];
  hidden?: string[];
  inherited?: unknown;
}

export function Policy({ leading = [], trailing = [], ...rest }: PolicyProps) {
  return <Fields featured={[...leading, "timeout", "retry", "balance", ...trailing]} {...rest} />;
}
