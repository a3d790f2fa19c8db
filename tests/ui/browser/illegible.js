// Returns what is hard to read on the boards: small machines, notes that are cut off, and what buttons or notes cover.
() => {
  const LEAST_FONT_PX = 9;
  const overlap = (...pair) => {
    const [one, other] = pair.map((element) => element.getBoundingClientRect());
    const width = Math.min(one.right, other.right) - Math.max(one.left, other.left);
    return width > 0 && Math.min(one.bottom, other.bottom) > Math.max(one.top, other.top);
  };
  return [...document.querySelectorAll(".board")].flatMap((board) => {
    const all = (selector) => [...board.querySelectorAll(selector)];
    const sizes = all(".machine-picture text").map((text) => text.getScreenCTM().a * parseFloat(getComputedStyle(text).fontSize));
    const covers = all(".view-choice, .picture-notes p");
    const drawn = all(".machine-picture .part, .card, .badges > *, .zoom");
    return [
      ...(Math.min(...sizes) < LEAST_FONT_PX ? [`small: ${Math.min(...sizes)} px`] : []),
      ...all(".picture-notes p").flatMap((note) => (note.scrollWidth > note.clientWidth ? `cut: ${note.textContent}` : [])),
      ...drawn.flatMap((part) => (covers.some((cover) => overlap(cover, part)) ? `covered: ${part.textContent}` : [])),
    ];
  });
}
