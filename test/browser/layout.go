package browser

// layoutScript finds words of ordinary length that span two lines. It skips preformatted text, and
// words that are part of a long unbroken name, because those have to break somewhere.
const layoutScript = `(() => {
  const faults = [], root = document.documentElement;
  if (root.scrollWidth > root.clientWidth) faults.push("the page is " + root.scrollWidth + " pixels wide");
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = document.createRange();
  while (texts.nextNode()) {
    const node = texts.currentNode;
    if (node.parentElement.closest("pre, textarea, svg")) continue;
    for (const word of node.data.matchAll(/(?<!\S)[A-Za-z]{2,16}(?=[.,:]?(\s|$))/g)) {
      range.setStart(node, word.index);
      range.setEnd(node, word.index + word[0].length);
      const lines = new Set([...range.getClientRects()].filter((r) => r.width).map((r) => Math.round(r.top)));
      if (lines.size > 1) faults.push("the word " + word[0] + " is split");
    }
  }
  return faults;
})()`

// LayoutFaults describes horizontal overflow of the page, and each word that is split across lines.
func (b *Browser) LayoutFaults() (faults []string, err error) {
	err = b.Run(layoutScript, &faults)
	return faults, err
}
