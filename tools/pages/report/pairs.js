// What each change of protocol costs: a row for each ordered pair of kinds, a dot a swap, a line at
// the median. Below the dots, hollow, those of the older run.

/** @typedef {{ from: string, to: string, now: PausedSwap[], before: PausedSwap[], failed: number }} Pair */

/**
 * @param {PausedSwap[]} before
 * @returns {Pair[]} by name
 */
function pairsOf(before) {
  /** @type {Map<string, Pair>} */
  const pairs = new Map();
  /** @type {(swap: Swap) => Pair} */
  const pairOf = (swap) => {
    const key = JSON.stringify([swap.from, swap.to]);
    const pair = pairs.get(key) ?? { from: swap.from, to: swap.to, now: [], before: [], failed: 0 };
    pairs.set(key, pair);
    return pair;
  };
  for (const swap of worstSwaps) pairOf(swap).now.push(swap);
  for (const swap of failedSwaps) pairOf(swap).failed += 1;
  for (const swap of before) pairOf(swap).before.push(swap);
  return [...pairs].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, pair]) => pair);
}

/**
 * @param {PausedSwap[]} list
 * @returns {number[]}
 */
function pausesOf(list) {
  return list.map((swap) => swap.gap_ms);
}

/**
 * Many dots in a row are spread over its height, the same way each time.
 * @param {number} i
 * @param {number} all
 * @returns {number}
 */
function spread(i, all) {
  return all > 12 ? ((i * 0.618034) % 1 - 0.5) * 13 : 0;
}

/**
 * @param {Element} svg
 * @param {Pair} pair
 * @param {number} y
 * @param {Scale} x
 */
function drawDots(svg, pair, y, x) {
  const radius = pair.now.length > 12 ? 3 : 4.4;
  pair.before.forEach((swap, i) => {
    el('circle', { cx: x(swap.gap_ms), cy: y + 14 + spread(i, pair.before.length) / 2, r: radius - 0.8, fill: 'none',
      stroke: 'var(--soft)', 'stroke-width': 1.3 }, svg);
  });
  pair.now.forEach((swap, i) => {
    const close = closeSwaps.some((other) => other.number === swap.number);
    // The line of the same swap above is a link too: one of them is enough for the keyboard.
    const place = close ? el('a', { href: `#swap${swap.number}`, tabindex: -1 }, svg) : el('g', {}, svg);
    el('circle', { cx: x(swap.gap_ms), cy: y + spread(i, pair.now.length), r: radius, fill: colour(swap.to),
      opacity: 0.75 }, place);
    el('title', {}, place, `swap ${swap.number}: ${ms(swap.gap_ms)}`);
  });
  for (const [list, from, to, tone] of /** @type {const} */ ([[pair.now, -9, 9, '--ink'], [pair.before, 8, 20, '--soft']])) {
    if (list.length === 0) continue;
    const at = x(median(pausesOf(list)));
    el('line', { x1: at, x2: at, y1: y + from, y2: y + to, stroke: `var(${tone})`, 'stroke-width': 2 }, svg);
  }
}

/**
 * @param {Pair} pair
 * @returns {string} what stands beside the median
 */
function pairNote(pair) {
  const words = [];
  if (older && pair.now.length > 0 && pair.before.length > 0) {
    words.push(comparison(pausesOf(pair.now), pausesOf(pair.before)));
  } else if (older) {
    words.push(pair.now.length > 0 ? 'not in the older run' : 'only in the older run');
  }
  if (pair.failed > 0) words.push(`${count(pair.failed)} failed`);
  return words.join(', ');
}

/**
 * @param {Element} svg
 * @param {Pair} pair
 * @param {number} x
 * @param {number} y
 */
function writePair(svg, pair, x, y) {
  const name = el('text', { x, y, class: 'strong' }, svg);
  el('tspan', { style: `fill:${colour(pair.from)}` }, name, printable(pair.from, 14));
  el('tspan', { style: 'fill:var(--soft)' }, name, ' → ');
  el('tspan', { style: `fill:${colour(pair.to)}` }, name, printable(pair.to, 14));
  el('title', {}, name, `${printable(pair.from)} → ${printable(pair.to)}`);
}

/**
 * @param {Element} svg
 * @param {Pair} pair
 * @param {Attributes} place
 */
function writeCost(svg, pair, place) {
  const cost = el('text', { ...place, class: 'strong' }, svg, pair.now.length > 0 ? ms(median(pausesOf(pair.now))) : '');
  const times = pair.now.length > 12 ? ` (n=${count(pair.now.length)})` : '';
  el('tspan', { style: 'fill:var(--soft);font-weight:400' }, cost, `${times}  ${pairNote(pair)}`);
}

function drawPairs() {
  const before = older ? swapsOf(older.events).filter(paused) : [];
  const pairs = pairsOf(before);
  const all = [...worstSwaps, ...before].map((swap) => Math.max(swap.gap_ms, 0.001));
  byId('pairs').hidden = all.length === 0;
  if (all.length === 0) return;
  const box = byId('pairs-chart');
  box.replaceChildren();
  const width = Math.min(box.clientWidth, 900);
  // On a narrow page the names stand above the dots.
  const narrow = width < 600;
  const left = narrow ? 8 : 230;
  const right = width - (narrow ? 12 : older ? 290 : 170);
  const head = narrow ? 22 : 0;
  const row = head + (older ? 38 : 26);
  const height = pairs.length * row + 24;
  const svg = el('svg', { width, height, role: 'group', 'aria-label': 'Write stall by protocol pair' }, box);
  const low = all.reduce((a, b) => Math.min(a, b)) * 0.7;
  const high = Math.max(all.reduce((a, b) => Math.max(a, b)) * 1.25, low * 4);
  const x = logarithmic(low, high, left, right);
  for (const value of decades(low, high, (right - left) / 60)) {
    el('line', { x1: x(value), x2: x(value), y1: 0, y2: height - 20, stroke: 'var(--line)' }, svg);
    el('text', { x: x(value), y: height - 5, 'text-anchor': 'middle' }, svg, roundMs(value));
  }
  pairs.forEach((pair, i) => {
    const y = i * row + head + 12;
    drawDots(svg, pair, y, x);
    writePair(svg, pair, 0, narrow ? y - 16 : y + 4);
    writeCost(svg, pair, narrow ? { x: width, y: y - 16, 'text-anchor': 'end' } : { x: right + 12, y: y + 4 });
  });
  offerSaving(box, svg, 'Write stall by protocol pair', () => [['run', 'swap', 'from', 'to', 'stall_ms'],
    ...[worstSwaps, before].flatMap((list, i) => list.map((swap) => [i > 0 ? 'older' : 'this', swap.number, swap.from, swap.to, swap.gap_ms]))]);
}

function notePairs() {
  const words = ['The write stall is the longest time without an acknowledgement during a swap, while an append was due. '
    + 'Each dot is one swap, and the line marks the median.'];
  if (older) {
    words.push(`Filled: this run${run.title ? `, ${printable(run.title, 60)}` : ''}. Hollow: ${
      older.title ? printable(older.title, 60) : 'the older run'}. A difference is reported only if both runs `
      + `have at least ${enough} swaps of that pair and their interquartile ranges do not overlap.`);
  }
  byId('pairs-note').textContent = words.join(' ');
}
