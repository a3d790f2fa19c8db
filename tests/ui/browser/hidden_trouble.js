// Mounts each stored run as it opens. Returns the notes whose place is not on the screen, and the labels that overlap.
async (runs, unreadable, painted) => {
  const { mountPicture } = await import(new URL("web/picture.js", location.href));
  const root = document.body.appendChild(document.createElement("div"));
  Object.assign(root.style, { position: "fixed", inset: "40px 370px 0 0", background: "white", zIndex: 99 });
  const [problems, counts] = [new Set(), []];
  const isOnScreen = (element) => {
    const [at, frame] = [element, root.querySelector(".react-flow")].map((one) => one.getBoundingClientRect());
    return at.left >= frame.left && at.right <= frame.right && at.top >= frame.top && at.bottom <= frame.bottom;
  };
  function coveredLabels() {
    const labels = [...root.querySelectorAll(".machine-picture text, .picture-notes p, .view-choice")]
      .filter((label) => label.textContent)
      .map((label) => [label.textContent, label.getBoundingClientRect()]);
    const covers = (one, other) =>
      Math.min(one.right, other.right) > Math.max(one.left, other.left) &&
      Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 0.25 * Math.min(one.height, other.height);
    counts.push(labels.length);
    return labels.flatMap(([text, at], index) =>
      labels.slice(index + 1).flatMap(([other, box]) => (covers(at, box) ? `${text} covers ${other}` : [])),
    );
  }
  for (const run of JSON.parse(runs)) {
    const { page, unmount } = await mountPicture(root, run, { hasControls: true });
    const { cells, columns, machines } = run.structure;
    const columnOf = (instance) => columns[cells.find((cell) => cell.instances.includes(instance))?.column]?.name;
    function placesOf(subject) {
      const name = subject.slice(subject.indexOf(" ") + 1);
      const owner = subject.startsWith("instance ") ? columnOf(name) : name;
      if (page.shown === "services")
        return [...root.querySelectorAll(".card > b")].filter((title) => `${owner}-`.startsWith(`${title.textContent}-`));
      const names = machines.parts.filter((part) => part.subjects.includes(subject)).map((part) => part.name);
      const marked = [...root.querySelectorAll(".machine-picture .noted")];
      return marked.filter(({ dataset }) => names.includes(dataset.part ?? dataset.line));
    }
    for (const note of [null, ...run.ask.machines.notes]) {
      const [subject, [[from_s, to_s]]] = Object.entries(note?.spans ?? { "": [[0, 0]] })[0];
      page.seek(Math.min((from_s + to_s) / 2, page.clock.end_s));
      await painted().then(painted);
      const subjects = Object.keys(note?.spans ?? {});
      if (note && !subjects.flatMap(placesOf).some(isOnScreen)) problems.add(`not shown: ${note.text} at ${subject}`);
      if (page.shown === "services") counts.push(root.querySelectorAll(".card > *").length);
      const covered = page.shown === "services" ? unreadable(root, 0) : coveredLabels();
      for (const text of covered) problems.add(text);
    }
    unmount();
  }
  return { problems: [...problems], labels: Math.max(...counts) };
}
