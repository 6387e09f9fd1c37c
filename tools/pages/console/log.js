// The chain, and how fast the log grows.

const chainHigh = 32;
const openWide = 96;  // at least, for the segment that grows
const thin = 4;       // narrower segments are drawn as one

/**
 * @typedef {{ from: number, to: number, base: number, kind: string, merged: number }} Box on the
 *   screen; `merged`: of so many segments
 */

/**
 * @param {number} width
 * @param {number} tail
 * @returns {Box[]}
 */
function chainBoxes(width, tail) {
  const first = chain[0][1];
  const last = chain[chain.length - 1][1];
  const share = tail > first ? (tail - last) / (tail - first) : 1;
  const open = chain.length === 1 ? width : Math.max(Math.min(openWide, width / 2), width * share);
  const x = linear(first, last, 0, width - open);
  /** @type {Box[]} */
  const boxes = [];
  chain.forEach(([, base, kind], i) => {
    const end = i + 1 < chain.length ? x(chain[i + 1][1]) : width;
    const before = boxes[boxes.length - 1];
    const box = { from: x(base), to: end, base, kind, merged: 1 };
    if (box.to - box.from >= thin) {
      boxes.push(box);
    } else if (before && before.merged > 0 && before.kind === '') {
      before.to = end;
      ++before.merged;
    } else {
      boxes.push({ ...box, kind: '' });
    }
  });
  return boxes;
}

/** @param {number} tail */
function drawChain(tail) {
  const place = byId('chain');
  // A measurement of the emptied page would shorten it, and scroll it back.
  const width = place.clientWidth;
  place.replaceChildren();
  if (chain.length === 0) return;
  const label = `Chain: ${counted(chain.length, 'segment')}, the active segment uses ${chain[chain.length - 1][2]}`;
  const svg = el('svg', { width, height: chainHigh + 26, role: 'img', 'aria-label': label }, place);
  let free = 0;
  for (const { from, to, base, kind, merged } of chainBoxes(width, tail)) {
    const open = to === width;
    const fill = kind === '' ? 'var(--faint)' : colour(kind);
    el('rect', { x: from, y: 4, width: Math.max(to - from - 1.5, 1), height: chainHigh, rx: 3, fill,
      opacity: open ? 1 : 0.72 }, svg);
    const words = kind === '' ? `${merged}` : printable(kind, 12);
    const room = words.length * 7.4 + 14;
    if (to - from > room) {
      el('text', { x: from + 8, y: 25, style: 'fill:var(--page);font-weight:600' }, svg, words);
    }
    if (from < free) continue;
    const number = count(base);
    const at = Math.min(from, width - number.length * 7.5);
    if (at < free) continue;
    el('text', { x: at, y: chainHigh + 20 }, svg, number);
    free = at + number.length * 7.5 + 10;
  }
}

const flowHigh = 96;
const bars = 120;
const spans = [60, 600];  // seconds
let span = spans[0];

/** @param {number} now */
function drawFlow(now) {
  const place = byId('flow');
  const width = place.clientWidth;
  place.replaceChildren();
  const svg = el('svg', { width, height: flowHigh + 18, role: 'img', 'aria-label': 'Records per second' }, place);
  const end = samples.length > 0 ? samples[samples.length - 1][0] : now;
  const step = span * 1000 / bars;
  const rates = Array.from({ length: bars }, (_, i) => {
    const to = end - (bars - 1 - i) * step;
    const segment = samples.find(([ms]) => ms >= to)?.[2] ?? 0;
    return { rate: rateBetween(to - step, to), kind: kindOf(segment) };
  });
  const highest = Math.max(1, ...rates.map(({ rate }) => rate || 0));
  const y = linear(0, highest * 1.05, flowHigh, 4);
  const wide = width / bars;
  rates.forEach(({ rate, kind }, i) => {
    if (!(rate > 0)) return;
    el('rect', { x: i * wide, y: y(rate), width: wide + 0.4, height: flowHigh - y(rate), fill: colour(kind),
      opacity: 0.62 }, svg);
  });
  el('line', { x1: 0, x2: width, y1: flowHigh, y2: flowHigh, stroke: 'var(--line)' }, svg);
  el('text', { x: 0, y: 12 }, svg, `${count(highest)}/s`);
  for (const part of [0.25, 0.5, 0.75]) {
    const ago = Math.round(span * (1 - part));
    const text = ago >= 120 ? `-${ago / 60} min` : `-${ago} s`;
    el('text', { x: width * part, y: flowHigh + 15, 'text-anchor': 'middle' }, svg, text);
  }
  el('text', { x: width, y: flowHigh + 15, 'text-anchor': 'end' }, svg, 'now');
}

function offerSpans() {
  const buttons = spans.map((seconds) => {
    const button = html('button', { 'aria-pressed': String(seconds === span) }, byId('spans'), `${seconds / 60} min`);
    button.onclick = () => {
      span = seconds;
      buttons.forEach((each, i) => each.setAttribute('aria-pressed', String(spans[i] === span)));
    };
    return button;
  });
}
