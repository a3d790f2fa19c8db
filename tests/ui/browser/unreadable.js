// Returns the texts within an element that are clipped, leave their card, cover each other, or are too small a name.
(root, least_px) => {
  const texts = [];
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  for (let node; (node = walker.nextNode()); ) {
    const [range, element] = [document.createRange(), node.parentElement];
    range.selectNode(node);
    const at = range.getBoundingClientRect();
    if (at.width && node.data.trim() && !element.closest(".visually-hidden")) texts.push({ text: node.data, element, at });
  }
  const leaves = (at, element) => {
    const frame = element.getBoundingClientRect();
    return at.left < frame.left - 1 || at.right > frame.right + 1 || at.top < frame.top - 2 || at.bottom > frame.bottom + 2;
  };
  function isClipped({ element, at }) {
    const card = element.closest(".tile, .card");
    if (element.closest(".react-flow__viewport")) return card && !element.closest(".badges, .queued") && leaves(at, card);
    for (let outer = element; outer; outer = outer.parentElement) {
      const { overflowX, overflowY } = getComputedStyle(outer);
      if ([overflowX, overflowY].includes("auto")) return false; // it scrolls
      if ([overflowX, overflowY].includes("hidden") && leaves(at, outer)) return true;
    }
    return at.right > innerWidth;
  }
  const zoom = (element) => new DOMMatrix(element.closest(".react-flow__viewport").style.transform).a;
  const isSmall = ({ element }) => element.matches(".card > b") && zoom(element) * parseFloat(getComputedStyle(element).fontSize) < least_px;
  const drawn = texts.filter(({ element }) => element.closest(".card, .tile, .inner-zone, .arrow"));
  const covers = ({ at: one }, { at: other }) =>
    Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1 &&
    Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 4;
  return [
    ...texts.filter(isClipped).map(({ text }) => `clipped: ${text}`),
    ...drawn.filter(isSmall).map(({ text }) => `small: ${text}`),
    ...drawn.filter((one, at) => drawn.slice(at + 1).some((other) => covers(one, other))).map(({ text }) => `covered: ${text}`),
  ];
}
