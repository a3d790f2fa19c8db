// The settings of the selected part, call, fault or zone, or else of the scenario.

import { ArrowLeftRight, ArrowRight, Flame, GitBranch, type LucideIcon, Settings, Trash2 } from "lucide-react";
import { type ReactNode, useRef } from "react";
import type { Path } from "../../data/protocol";
import { childSchema, keysOf, schemaAt } from "../../editor/schema";
import { ICONS } from "../board/shapes";
import type { Draft } from "../draft";
import { Field, Fields } from "../forms/fields";
import { Form, TextInput, useForm } from "../forms/form";
import { addCall, connect, obstacle } from "../model/connections";
import { type Connection, endpointsOf, graphOf, type Part, refersTo } from "../model/graph";
import { addLink, groupIn, zonesIn } from "../model/machines";
import { accessOf, addOutbox, directPublishes, holdConnections, setWriteShare } from "../model/patterns";
import { profileKeys } from "../model/profiles";
import { changePlacement, inPlainWords } from "../model/refusals";
import { REGIONS, regionOfZone } from "../model/regions";
import { at, isMapping, LAYOUT, names, put, remove } from "../model/tree";
import { groupsOf, setZones, zonesOf } from "../model/zones";
import { IconButton, Menu } from "./buttons";
import { LinkSettings, MachineSettings } from "./machine-settings";
import { PartSettings, Policy } from "./part-settings";

interface Props {
  draft: Draft;
  selection: string;
  select: (id: string) => void;
  deleteSelection: () => void;
  /** Missing until the selected part has results. */
  showCharts?: () => void;
}

export function Inspector(props: Props) {
  const { draft, selection, select, deleteSelection, showCharts } = props;
  const latest = useRef(selection); // the user may select something else before a rename ends
  latest.current = selection;
  const design = draft.design();
  const { parts, connections } = graphOf(design, draft.page.last?.flows);
  const part = parts.find(({ id }) => id === selection);
  const call = connections.find(({ id }) => id === selection);
  const zone = zonesOf(design).find((name) => `zones.${name}` === selection);
  const region = regionOfZone(zone);
  const nodeGroup = names(design.nodes).find((name) => name === groupIn(selection));
  const linked = zonesIn(selection);
  const chartsButton = (
    <button type="button" className="pattern" disabled={!showCharts} onClick={showCharts}>
      {part?.kind === "users" ? "Show its charts" : "Show its charts and who uses it"}
    </button>
  );
  function linkTo(other: string) {
    draft.page.show("machines");
    draft.change((next) => select(addLink(next, [zone!, other])));
  }
  const fault = names(design.failures).find((name) => `failures.${name}` === selection);

  function nameInput(section: string, old: string) {
    async function rename(typed: string) {
      const name = section === "failures" ? typed : typed.replaceAll(" ", "_");
      if (
        !draft.say(inPlainWords(await draft.perform({ rename: [section, old, name] }))) &&
        latest.current === selection
      )
        select(`${section}.${name}`);
    }
    return <TextInput label="Name" value={old} commit={rename} />;
  }

  return (
    <Form key={`${draft.variant} ${selection}`} draft={draft}>
      {part ? (
        <>
          <Heading icon={ICONS[part.role ?? part.kind]} kind={part.kind} onDelete={deleteSelection}>
            {part.kind === "registry" ? <h2>Registry</h2> : nameInput(String(part.path[0]), part.name)}
          </Heading>
          {chartsButton}
          <PartSettings draft={draft} id={part.id} />
          {part.kind === "users" && !at(design, ...part.path, "long_lived") && (
            <button
              type="button"
              className="pattern"
              onClick={() => draft.change((next) => holdConnections(next, part))}
            >
              Turn into WebSocket users
            </button>
          )}
          <Placement {...props} part={part} />
        </>
      ) : call ? (
        <>
          <Heading icon={ArrowRight} kind="call" onDelete={deleteSelection}>
            <h2>
              {call.from.name} → {call.to.name}
            </h2>
          </Heading>
          {directPublishes(design, call).length > 0 && (
            <button type="button" className="pattern" onClick={() => draft.change((next) => addOutbox(next, call))}>
              Publish through an outbox relay
            </button>
          )}
          <CallSettings draft={draft} call={call} />
        </>
      ) : fault ? (
        <>
          <Heading icon={Flame} kind="fault" onDelete={deleteSelection}>
            {nameInput("failures", fault)}
          </Heading>
          <Fields path={["failures", fault]} />
        </>
      ) : nodeGroup ? (
        <>
          <Heading icon={ICONS.machine} kind="machine" onDelete={deleteSelection}>
            {nameInput("nodes", nodeGroup)}
          </Heading>
          {chartsButton}
          <MachineSettings draft={draft} group={nodeGroup} />
        </>
      ) : linked ? (
        <>
          <Heading icon={ArrowLeftRight} kind="link" onDelete={deleteSelection}>
            <h2>Link {linked.join(" ↔ ")}</h2>
          </Heading>
          {chartsButton}
          <LinkSettings draft={draft} zones={linked} />
        </>
      ) : region ? (
        <>
          <Heading icon={ICONS.region} kind="zone" onDelete={deleteSelection}>
            <h2>Region {region.city}</h2>
          </Heading>
          <p className="soft">
            Drag servers or users into the frame. Everything else is in {REGIONS[0].city}. The latencies between regions
            are estimated from their distance.
          </p>
          <h3>Measured network between regions</h3>
          <Fields path={["network", "across_regions"]} featured={["latency"]} inherited={{ latency: "estimated" }} />
        </>
      ) : zone ? (
        <>
          <Heading icon={ICONS.zone} kind="zone" onDelete={deleteSelection}>
            <h2>Zone {zone}</h2>
          </Heading>
          <p className="soft">Drag a part into the frame to run it in this zone.</p>
          <Menu
            label="Link to"
            options={zonesOf(design).flatMap((value) => (value === zone ? [] : { value }))}
            choose={linkTo}
          />
          <h3>Network between all zones</h3>
          <Fields path={["network", "across_zones"]} featured={["latency", "bandwidth", "loss"]} />
        </>
      ) : (
        <ScenarioSettings draft={draft} />
      )}
    </Form>
  );
}

function Heading({
  icon: Icon,
  kind,
  onDelete,
  children,
}: {
  icon: LucideIcon;
  kind: string;
  onDelete?: () => void;
  children: ReactNode;
}) {
  return (
    <div className={`heading kind-${kind}`}>
      <span className="icon">
        <Icon />
      </span>
      {children}
      {onDelete && <IconButton icon={Trash2} label={`Delete the ${kind}`} onClick={onDelete} />}
    </div>
  );
}

function Placement({ draft, part, select }: Props & { part: Part }) {
  const { parts, connections } = graphOf(draft.design());
  const own = connections.filter(({ from, to }) => from.id === part.id || to.id === part.id);
  const targets = parts.filter((other) => !obstacle(part, other) && !own.some(({ to }) => to.id === other.id));
  const groups = groupsOf(draft.design(), part);
  const known = zonesOf(draft.design());
  const zones = known.every((zone) => zone.length === 1) ? [...new Set([...known, ..."abc"])].sort() : known;
  const toggled = (zone: string) =>
    part.zones.includes(zone) ? part.zones.filter((one) => one !== zone) : [...part.zones, zone];
  return (
    <>
      {groups.length > 0 && <h3>Node groups</h3>}
      {groups.map((group) => (
        <Field key={group} path={["nodes", group]} />
      ))}
      <h3>Zones</h3>
      <div className="chips">
        {zones.map((zone) => (
          <button
            type="button"
            key={zone}
            aria-label={`Zone ${zone}`}
            aria-pressed={part.zones.includes(zone)}
            onClick={() => changePlacement(draft, (next) => setZones(next, part, toggled(zone)))}
          >
            {zone}
          </button>
        ))}
      </div>
      {own.length + targets.length > 0 && <h3>Connections</h3>}
      <div className="chips">
        {own.map(({ id, from, to }) => (
          <button type="button" key={id} onClick={() => select(id)}>
            {from.name} → {to.name}
          </button>
        ))}
      </div>
      <Menu
        label="Connect to"
        options={targets.map(({ name, kind }) => ({ value: name, hint: kind }))}
        choose={(name) => draft.change((next) => connect(next, part, targets.find((one) => one.name === name)!))}
      />
    </>
  );
}

function otherBrokersKeys(path: Path, product: string) {
  const schema = schemaAt(path);
  return keysOf(schema).filter((key) =>
    childSchema(schema, key).some(({ defaults }) => defaults && !(product in defaults || "" in defaults)),
  );
}

function CallSettings({ draft, call }: { draft: Draft; call: Connection }) {
  const { design } = useForm();
  const { from, to, uses } = call;
  const client = from.kind === "users" || to.kind === "service" ? profileKeys(design, from.path, "client") : {};
  if (from.kind === "users")
    return (
      <Policy path={from.path} trailing={["breaker"]} hidden={["arrivals", "key", "slo", "from"]} inherited={client} />
    );
  if (from.kind === "queue")
    return uses.map(({ path }) => (
      <div key={String(path)}>
        <h3>Consumer of {path.at(-1)}</h3>
        <Fields
          path={path}
          hidden={otherBrokersKeys(path, from.product)}
          product={from.product}
          inherited={at(profileKeys(design, to.path, "service"), "consume", "default")}
        />
      </div>
    ));
  const calls = [...from.path, "calls"];
  const narrower = names(at(design, ...calls)).filter((key) => key !== to.name && refersTo(key, to.name));
  const inherited = Object.fromEntries(
    [client, at(design.defaults, "calls"), at(design, ...calls, "default")].filter(isMapping).flatMap(Object.entries),
  );
  const access = accessOf(design, call);
  return (
    <>
      {access && (
        <div className="field-row">
          <span className="key">Share of writes</span>
          <TextInput
            label="Share of writes"
            value={`${access.percent} %`}
            commit={(text) => draft.change((next) => setWriteShare(next, call, text))}
          />
        </div>
      )}
      <Policy path={[...calls, to.name]} trailing={["breaker"]} inherited={inherited} />
      {narrower.map((key) => (
        <div key={key}>
          <h3>Only for {key}</h3>
          <Fields path={[...calls, key]} />
        </div>
      ))}
      {uses.map(({ kind, path }) => (
        <div key={String(path)}>
          <h3>
            {kind === "cache"
              ? `Cache for ${path.at(-2)}`
              : `Step in ${path[2] === "endpoints" ? `${from.name}.${path[3]}` : from.name}`}
          </h3>
          {kind === "cache" ? <Field path={path} /> : <Fields path={path} />}
        </div>
      ))}
      <Menu
        label="Call from another endpoint"
        options={endpointsOf(design, from).map((value) => ({ value }))}
        choose={(endpoint) => draft.change((next) => addCall(next, from, to, endpoint))}
      />
      <h3>Defaults for the calls of all services</h3>
      <Fields path={["defaults", "calls"]} featured={[]} />
    </>
  );
}

function ScenarioSettings({ draft }: { draft: Draft }) {
  const { variant, variants } = draft;
  const rename = async (name: string) => draft.say(await draft.perform({ rename: ["variants", variant, name] }, name));
  const onDelete = () =>
    draft.change((next) => {
      remove(next, ["variants", variant]);
      if (next.baseline === variant) remove(next, ["baseline"]);
    });
  return (
    <>
      {variants.length > 1 && (
        <>
          <Heading icon={GitBranch} kind="variant" onDelete={onDelete}>
            <TextInput
              label="Name of the variant"
              value={variant}
              commit={(name) => rename(name.replaceAll(" ", "_"))}
            />
          </Heading>
          {variant === variants[0] ? (
            <p className="soft">This variant is the baseline.</p>
          ) : (
            <button type="button" onClick={() => draft.change((next) => put(next, ["baseline"], variant))}>
              Make it the baseline
            </button>
          )}
        </>
      )}
      <Heading icon={Settings} kind="scenario">
        <h2>Scenario</h2>
      </Heading>
      <Fields
        path={[]}
        featured={["title", "run", "defaults", "network"]}
        hidden={["services", "stores", "traffic", "registry", "variants", LAYOUT]}
      />
    </>
  );
}
