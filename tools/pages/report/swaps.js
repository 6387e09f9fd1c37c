// A close look at the worst swaps, all on one scale: each acknowledgement a dot, the pause shaded,
// and below it what the swap did.

/** @type {[keyof Parts, string][]} */
const partNames = [['plan', 'plan'], ['prepare', 'prepare next loglet'], ['seal', 'seal and find tail'],
  ['write_chain', 'write chain'], ['first_append', 'first append']];

/**
 * The parts by their shade, and how long each took in the median of all swaps.
 */
function writeParts() {
  const list = byId('parts');
  const timed = swaps.flatMap((swap) => (swap.parts_ms ? [swap.parts_ms] : []));
  list.hidden = timed.length === 0;
  for (const [key, name] of partNames) {
    const item = html('li', {}, list);
    const sample = el('svg', { width: 14, height: 11, 'aria-hidden': 'true' }, item);
    el('rect', { width: 14, height: 11, class: `part ${key}` }, sample);
    item.append(` ${name} `);
    if (timed.length > 0) html('strong', {}, item, ms(median(timed.map((parts) => parts[key]))));
  }
}

/**
 * @param {Element} svg
 * @param {RunEvent} event
 * @param {Scale} x of milliseconds since the seal
 * @param {[number, number]} ends of the card
 */
function drawParts(svg, event, x, [first, last]) {
  if (!event.parts_ms) return;
  let time = -(event.parts_ms.plan + event.parts_ms.prepare);
  for (const [key, name] of partNames) {
    const begin = Math.max(x(time), first);
    time += event.parts_ms[key];
    const width = Math.min(x(time), last) - begin;
    if (width <= 0) continue;
    const part = el('rect', { x: begin, y: 95, width: Math.max(width - 0.5, 0.8), height: 8, class: `part ${key}` }, svg);
    el('title', {}, part, `${name}: ${ms(event.parts_ms[key])}`);
  }
}

/**
 * @param {Element} svg
 * @param {RunEvent} event
 * @param {Scale} x of milliseconds since the seal
 * @param {Scale} y of latencies
 * @param {number} zero when the seal began
 */
function drawAcks(svg, event, x, y, zero) {
  const end = (event.gap_at_ms ?? zero) + (event.gap_ms ?? 0) - 0.01;
  let before = '';
  let after = '';
  for (const [time, latency] of event.acks ?? []) {
    const at = x(time - zero);
    if (at < 2 || at > 284) continue;
    const dot = `M${at.toFixed(1)} ${y(latency).toFixed(1)}h0`;
    if (time < end) before += dot;
    else after += dot;
  }
  const look = { 'stroke-width': 3, 'stroke-linecap': 'round', opacity: 0.6 };
  const isSwap = event.kind === 'swap';
  el('path', { d: before, stroke: isSwap ? colour(event.from ?? '?') : 'var(--soft)', ...look }, svg);
  el('path', { d: after, stroke: isSwap ? colour(event.to ?? '?') : 'var(--soft)', ...look }, svg);
}

/**
 * @param {RunEvent} event
 * @param {string} name
 * @param {string} id
 * @param {number} span in milliseconds that the card shows after the seal
 * @param {[number, number]} latencies the lowest and highest that are drawn
 */
function addCard(event, name, id, span, latencies) {
  const card = html('div', { id, class: 'card' }, byId('cards'));
  const title = html('div', { class: 'title' }, card);
  html('span', {}, title, name);
  html('strong', {}, title, ms(event.gap_ms));
  const svg = el('svg', { viewBox: '0 0 286 120', width: '100%', role: 'img',
    'aria-label': `${name}, write stall ${ms(event.gap_ms)}` }, card);
  const zero = event.seal_at_ms ?? event.at_ms;
  const x = linear(-span * 0.2, span, 2, 284);
  const y = logarithmic(latencies[0], latencies[1], 88, 8);
  const begin = Math.max(x((event.gap_at_ms ?? zero) - zero), 2);
  const end = x((event.gap_at_ms ?? zero) - zero + (event.gap_ms ?? 0));
  el('rect', { x: begin, y: 4, width: Math.max(1, Math.min(end, 284) - begin), height: 86, fill: 'var(--shade)' }, svg);
  if (event.acks?.length) {
    for (const value of decades(latencies[0], latencies[1], 5)) {
      el('line', { x1: 0, x2: 286, y1: y(value), y2: y(value), stroke: 'var(--line)', 'stroke-dasharray': '1 3' }, svg);
      el('text', { x: 284, y: y(value) - 2, 'text-anchor': 'end', class: 'small' }, svg, roundMs(value));
    }
  }
  drawAcks(svg, event, x, y, zero);
  if (end > 284) el('text', { x: 280, y: 50, 'text-anchor': 'end', class: 'strong' }, svg, '→');
  drawParts(svg, event, x, [2, 284]);
  for (const time of steps(0, span, 3)) {
    const text = time > 0 ? `+${roundMs(time)}` : event.kind === 'swap' ? 'seal' : 'fault';
    if (x(time) < 262) el('text', { x: x(time), y: 117, 'text-anchor': time > 0 ? 'middle' : 'start' }, svg, text);
  }
  offerSaving(card, svg, name, () => [['acknowledged_at_ms', 'latency_ms'], ...event.acks ?? []]);
}

function drawCards() {
  const closeFaults = faults.filter((fault) => fault.acks?.length && typeof fault.gap_ms === 'number').slice(0, 4);
  const shown = [...closeSwaps, ...closeFaults];
  byId('swaps').hidden = shown.length === 0;
  byId('cards').replaceChildren();
  if (shown.length === 0) return;
  const pauses = shown.map((event) => event.gap_ms ?? 0);
  // One pause that is far longer than all others runs out of its card, or it would flatten them.
  const span = Math.max(60, Math.min(Math.max(...pauses) * 1.25, median(pauses) * 6));
  const waits = shown.flatMap((event) => (event.acks ?? []).map((ack) => ack[1])).sort((a, b) => a - b);
  /** @type {[number, number]} */
  const latencies = waits.length > 0
    ? [Math.max(valueAt(waits, 0.01) * 0.8, 0.001), Math.max(valueAt(waits, 1) * 1.2, 0.01)] : [1, 1000];
  for (const swap of closeSwaps) {
    const name = `${swap.number}  ${printable(swap.from, 14)} → ${printable(swap.to, 14)}`;
    addCard(swap, name, `swap${swap.number}`, span, latencies);
  }
  closeFaults.forEach((fault, i) => addCard(fault, `✕ ${faultText(fault)}`, `fault${i + 1}`, span, latencies));
}

function noteSwaps() {
  const all = closeSwaps.length === detailedSwaps.length;
  byId('swaps-title').textContent = all ? 'Swap details' : `The worst ${closeSwaps.length} of ${count(detailedSwaps.length)} swaps`;
  const dots = [...closeSwaps, ...faults].some((event) => event.acks?.length)
    ? 'Each dot is an acknowledgement, plotted by arrival time and latency. ' : '';
  const thinned = run.events.some((event) => event.acks_in_all) ? 'Dense plots show only the slowest and fastest appends. ' : '';
  const parts = swaps.some((swap) => swap.parts_ms)
    ? 'The bar under each plot shows the phases of the swap. Median durations over all swaps:' : '';
  byId('swaps-note').textContent = `The write stall is shaded. ${dots}${thinned}${parts}`;
  writeParts();
}
