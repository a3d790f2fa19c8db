// In a service's card: the policy by which it is called, and each instance's share of the calls.

import { useContext } from "react";
import { shareText } from "../machines/readings";
import type { Part } from "../model/graph";
import { ReadingsContext } from "./readings";

const MOST_SEGMENTS = 8;
const LEAST_LABELLED = 12; // percent

export function Balancing({ part }: { part: Part }) {
  const { policies = [], shares = [] } = useContext(ReadingsContext)?.balancing(part) ?? {};
  if (!policies.length) return null;
  const all = shares.flatMap(({ percents }) => percents);
  const isDivided = all.length === shares.length && all.length <= MOST_SEGMENTS;
  return (
    <span className="balancing">
      {isDivided && all.some(Boolean) && (
        <span className="shares" role="img" aria-label={`Shares of the calls: ${all.join(", ")} %`}>
          {shares.map(({ name, percents: [percent] }) => (
            <i key={name} style={{ flexGrow: percent }} title={`${name} gets ${percent} % of the calls`}>
              {percent >= LEAST_LABELLED ? percent : ""}
            </i>
          ))}
        </span>
      )}
      <span className="policy">
        {policies.join(", ")}
        {!isDivided && `, ${shareText([Math.min(...all), Math.max(...all)])} each`}
      </span>
    </span>
  );
}
