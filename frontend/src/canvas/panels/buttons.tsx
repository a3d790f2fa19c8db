// Small controls that several panels use.

import { ChevronDown, type LucideIcon, Plus } from "lucide-react";
import { type ButtonHTMLAttributes, type DragEvent, type KeyboardEvent, useRef, useState } from "react";

/** The media type of a part or fault that is dragged from a palette. */
export const DRAGGED = "application/x-dsim";

export const draggable = (item: string) => ({
  draggable: true,
  onDragStart: (event: DragEvent) => event.dataTransfer.setData(DRAGGED, item),
});

export function IconButton({
  icon: Icon,
  label,
  ...rest
}: { icon: LucideIcon; label: string } & ButtonHTMLAttributes<HTMLElement>) {
  return (
    <button type="button" className="icon-button" title={label} aria-label={label} {...rest}>
      <Icon />
    </button>
  );
}

interface MenuProps {
  label: string;
  options: { value: string; label?: string; hint?: string }[];
  choose: (value: string) => void;
  /** If the menu changes a setting instead of adding something: its key, and the text of its value. */
  setting?: { name: string; text: string; isSet: boolean };
}

function reveal(list: HTMLElement | null) {
  list?.querySelector("input")?.focus();
  list?.scrollIntoView({ block: "nearest" });
}

/** A button that opens a searchable list. Enter picks the best match. */
export function Menu({ label, options, choose, setting }: MenuProps) {
  const [query, setQuery] = useState<string | null>(null);
  const opener = useRef<HTMLButtonElement>(null);
  if (!options.length) return null;
  const wanted = query?.toLowerCase() ?? "";
  const matches = options
    .filter(({ value, label = "", hint = "" }) => `${value} ${label} ${hint}`.toLowerCase().includes(wanted))
    .sort((a, b) => Number(b.value.startsWith(wanted)) - Number(a.value.startsWith(wanted)));

  function close(value?: string) {
    opener.current?.focus();
    setQuery(null);
    if (value) choose(value);
  }

  function onKeyDown(event: KeyboardEvent) {
    const target = event.target as HTMLElement;
    if (event.key === "Escape") close();
    else if (event.key === "Enter" && target.matches("input")) close(matches[0]?.value);
    else if (event.key === "ArrowDown") (target.nextElementSibling as HTMLElement | null)?.focus();
    else if (event.key === "ArrowUp") (target.previousElementSibling as HTMLElement | null)?.focus();
    else return;
    event.preventDefault();
  }

  return (
    <div className={setting ? "menu setting" : "menu"}>
      <button
        type="button"
        ref={opener}
        name={setting?.name}
        title={label}
        aria-label={label}
        aria-expanded={query !== null}
        onClick={() => setQuery(query === null ? "" : null)}
      >
        {setting ? (
          <>
            <span className={setting.isSet ? "" : "unset"}>{setting.text}</span>
            <ChevronDown />
          </>
        ) : (
          <>
            <Plus />
            <span>{label}</span>
          </>
        )}
      </button>
      {query !== null && (
        <fieldset ref={reveal} onKeyDown={onKeyDown}>
          <input
            type="text"
            aria-label="Search"
            placeholder="Search"
            value={query}
            onChange={({ target }) => setQuery(target.value)}
          />
          {matches.map(({ value, label = value, hint }) => (
            <button type="button" key={value} value={value} onClick={() => close(value)}>
              <b>{label}</b> <small>{hint}</small>
            </button>
          ))}
        </fieldset>
      )}
    </div>
  );
}
