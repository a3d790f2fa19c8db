// What the machines, instances and links show at one time of a run.

import type { MachinePart, MachinePicture, MachineReadings, PictureNote, Result } from "../../data/protocol";

/** Return the names in a part's subjects of one kind, such as `app-1` for `node app-1`. */
export const namesIn = ({ subjects }: MachinePart, kind: string) =>
  subjects.flatMap((subject) => (subject.startsWith(`${kind} `) ? subject.slice(kind.length + 1) : []));

/** Return the series of each part's meters, in percent. */
export function meterSeries({ parts }: MachinePicture, readings?: MachineReadings) {
  const series = (readings?.meters ?? []).values();
  return new Map(parts.map((part) => [part, part.meters.map(() => series.next().value ?? [])]));
}

/** Return the notes that apply at a time, each with the subjects to which it applies then. */
export function activeNotes(result: Result | undefined, time_s: number) {
  const isNow = ([from_s, to_s]: number[]) => from_s <= time_s && time_s < to_s;
  return (result?.machines?.notes ?? []).flatMap((note) => {
    const subjects = new Set(Object.keys(note.spans).filter((subject) => note.spans[subject].some(isNow)));
    return subjects.size ? { note, subjects } : [];
  });
}

export type ActiveNotes = ReturnType<typeof activeNotes>;

export const noteOn = (subjects: string[], notes: ActiveNotes): PictureNote | undefined =>
  notes.find((active) => subjects.some((subject) => active.subjects.has(subject)))?.note;

/** Return the lowest and highest share of the calls that a tile's instances get, in percent; one number for one. */
export const sharesOf = (part: MachinePart, result: Result | undefined, window: number) =>
  result?.machines?.shares[part.name]?.map((series) => series[window] ?? 0) ?? [];

export const shareText = (shares: number[]) => `${[...new Set(shares)].join("–")} %`;

/** Return a machine or a link as the part whose charts are shown. */
export const asResource = ({ name }: MachinePart) => ({ name, isSource: false, isResource: true });
