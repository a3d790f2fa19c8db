// Makes random gestures, undoes them and redoes them. Returns the text after each step, and the refusals.
async ([seed, count]) => {
  const random = (n) => (seed = (seed * 48271) % 2147483647) % n;
  const pick = (items) => items[random(items.length)];
  const point = () => ({ x: 10 * random(80), y: 10 * random(50) });
  const graph = () => gestures.graphOf(draft.design());
  const part = (...kinds) => pick(graph().parts.filter(({ kind }) => !kinds.length || kinds.includes(kind)));
  const change = (name, ...values) => draft.change((design) => gestures[name](design, ...values));
  const kinds = Object.entries({
    add: () => change("addPart", pick(["users", "service", "database", "cache", "queue", "registry"]), point()),
    connect: () => change("connect", part("service", "users", "queue", "cache"), part("service", "database")),
    call: () => change("connect", part("service"), part("cache", "queue", "database") ?? part()),
    disconnect: () => change("disconnect", pick(graph().connections)),
    delete: () => change("deletePart", part()),
    move: () => change("movePart", part(), point()),
    frame: () => change("addZone", point()),
    place: () => change("setZones", part(), pick([[], ["a"], ["b"], ["a", "b"]])),
    fault: (kind = pick(Object.keys(gestures.FAULTS)), target = part("service", "database", "cache")) =>
      ["cut", "loss"].includes(kind)
        ? draft.inject({ do: kind, target: `instance ${target.name}-1`, at_s: 2, for_s: 1 })
        : change("addFault", kind, target, 2, 1),
    field: () => draft.perform({ edits: [{ path: [...part("service").path, "instances"], yaml: `${random(6)}` }] }),
    rename: () => draft.perform({ rename: [...part("service", "users", "database", "cache", "queue").path, `n${seed}`] }),
    duplicate: () => draft.variants.length < 3 && draft.duplicate(),
  });
  const { draw } = page.source;
  page.source.draw = async (...given) => ({ ...(await draw(...given)), needs_files: true }); // so it is not simulated
  const [made, refused] = [[], []];
  for (let text = await draft.settled(); count--; text = draft.version.text) {
    const [name, gesture] = pick(kinds);
    const error = await gesture();
    if ((await draft.settled()) !== text) made.push(draft.version.text);
    if (error) refused.push(`${name}: ${error}`);
  }
  const replay = async (direction) => {
    const texts = new Map([[draft.version, null]]);
    const stop = draft.subscribe(() => texts.set(draft.version, draft.version.text));
    for (const _ of made) page[direction]();
    await draft.settled();
    stop();
    return [...texts.values()].slice(1);
  };
  const [undone, redone] = [await replay("undo"), await replay("redo")];
  await replay("undo");
  page.source.draw = draw;
  return { made, refused, undone, redone };
}
