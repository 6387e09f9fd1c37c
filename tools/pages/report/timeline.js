// One time axis for all: the chain, how long records waited, acknowledgements a second; swaps and
// faults as lines through them.

/**
 * Where things are drawn.
 * @typedef {object} Frame
 * @property {number} width
 * @property {number} left of the axes
 * @property {number} right end of the axes
 * @property {Scale} x of milliseconds since the start
 * @property {number} chain upper edge of the strip that shows the chain
 * @property {number} top of the latencies
 * @property {number} bottom of the latencies
 * @property {number} flow upper edge of the acknowledgements a second
 * @property {number} base lower edge of them
 * @property {number} height
 */

const stripHeight = 26;

/**
 * @param {number} width
 * @returns {Frame}
 */
function frameOf(width) {
  const left = 62;
  const right = width - 10;
  const chain = faults.length + swaps.length + incidents.length > 0 ? 46 : 22;
  const top = chain + stripHeight + 24;
  const bottom = top + (hasLatency ? 200 : 120);
  const flow = bottom + 26;
  const base = flow + 84;
  return { width, left, right, x: linear(0, run.duration_ms, left, right), chain, top, bottom, flow,
    base, height: base + 26 };
}

/**
 * @param {number} time in milliseconds since the start
 * @returns {Tenure | undefined} at that time
 */
function tenureAt(time) {
  for (let i = tenures.length - 1; i >= 0; --i) if (tenures[i].from_ms <= time) return tenures[i];
  return tenures[0];
}

/**
 * Which protocol served, led by whom.
 * @param {Element} svg
 * @param {Frame} frame
 * @returns {Set<string>} kinds for whose names there was no room somewhere
 */
function drawChain(svg, frame) {
  /** @type {Set<string>} */
  const nameless = new Set();
  /** @type {{ tenure: Tenure, begin: number, room: number }[]} */
  const labels = [];
  const labelWidth = (/** @type {string} */ words) => words.length * 7.4 + 10;
  for (const tenure of tenures) {
    const { segment } = tenure;
    const begin = frame.x(Math.max(0, tenure.from_ms));
    const room = frame.x(Math.min(tenure.to_ms, run.duration_ms)) - begin;
    if (!(room > 0)) continue;
    const group = el('g', {}, svg);
    // Between many short segments there is no room for gaps.
    el('rect', { x: begin, y: frame.chain, width: room > 4 ? room - 1 : room, height: stripHeight,
      fill: colour(segment.kind), rx: room > 8 ? 2 : 0 }, group);
    el('title', {}, group, segmentText(tenure));
    // Segments of one type share a label if the first is too narrow for it.
    const last = labels.at(-1);
    const joins = last?.tenure.segment.kind === segment.kind && last.room < labelWidth(segment.kind);
    if (joins && room <= labelWidth(segment.kind)) last.room += room;
    else labels.push({ tenure, begin, room });
  }
  for (const { tenure, begin, room } of labels) {
    const { segment } = tenure;
    const kind = printable(segment.kind, 40);
    const led = tenure.leader === undefined || frame.x(tenure.to_ms) < begin + room - 1 ? kind : `${kind} · n${tenure.leader}`;
    const text = [led, kind].find((words) => room > labelWidth(words));
    const look = { y: frame.chain + 17, style: 'fill:var(--page);font-weight:600;pointer-events:none' };
    if (text) {
      el('text', { ...look, x: begin + 6 }, svg, text);
    } else if (room > kind.length * 5.4 + 4) {
      el('text', { ...look, x: begin + 2, textLength: Math.min(room - 5, kind.length * 7.4), lengthAdjust: 'spacingAndGlyphs' },
        svg, kind);
    } else {
      nameless.add(segment.kind);
    }
  }
  return nameless;
}

/**
 * @param {Element} box
 * @param {Set<string>} kinds whose colours need a name
 */
function nameKinds(box, kinds) {
  const list = html('ul', { class: 'legend', style: 'margin-left:62px' }, box);
  for (const kind of [...kinds].sort()) {
    const item = html('li', { style: `color:${colour(kind)}` }, list);
    html('strong', { style: 'color:inherit' }, item, `■ ${printable(kind, 40)}`);
  }
}

/**
 * @param {Tenure} tenure
 * @returns {string} "raft led by node 2"
 */
function tenureText({ segment, leader }) {
  return printable(segment.kind, 40) + (leader === undefined ? '' : ` led by node ${leader}`);
}

/**
 * @param {Tenure} tenure
 * @returns {string}
 */
function segmentText(tenure) {
  const { segment } = tenure;
  const range = segment.base === undefined ? ''
    : `, LSN ${count(segment.base)} to ${typeof segment.end === 'number' ? count(segment.end) : 'the tail'}`;
  const why = segment.why ? `: ${printable(segment.why, 200)}` : '';
  return tenureText(tenure) + range + why;
}

/**
 * Each cell is as dark as it has records, in the colour of the protocol.
 * @param {HTMLCanvasElement} canvas
 * @param {Frame} frame
 * @param {Scale} y of buckets
 */
function drawHeat(canvas, frame, y) {
  const context = canvas.getContext('2d');
  if (!context) return;
  const tick = run.latency_tick_ms ?? 0;
  const columns = run.latency ?? [];
  const most = Math.log(1 + columns.reduce((high, rows) => rows.reduce((h, row) => Math.max(h, row[1]), high), 1));
  context.scale(2, 2);
  columns.forEach((rows, i) => {
    const begin = frame.x(i * tick);
    const width = frame.x(Math.min((i + 1) * tick, run.duration_ms)) - begin;
    const kind = tenureAt((i + 0.5) * tick)?.segment.kind;
    context.fillStyle = computedColour(kind === undefined ? '--faint' : colourName(kind));
    for (const [bucket, records] of rows) {
      context.globalAlpha = 0.12 + 0.88 * Math.log(1 + records) / most;
      const upper = y(bucket + 0.5);
      context.fillRect(begin, upper, Math.max(width - 0.4, 0.6), y(bucket - 0.5) - upper + 0.3);
    }
  });
}

/**
 * @param {Element} svg
 * @param {Frame} frame
 * @param {Scale} y of buckets
 * @param {number} share
 * @param {Attributes} look
 */
function drawShare(svg, frame, y, share, look) {
  const tick = run.latency_tick_ms ?? 0;
  let path = '';
  let drawing = false;
  (run.latency ?? []).forEach((rows, i) => {
    const bucket = bucketAt(rows, share);
    // In a pause there is nothing to draw; a single tick between two of them is a dot.
    if (bucket !== undefined) {
      const at = frame.x(Math.min((i + 0.5) * tick, run.duration_ms)).toFixed(1);
      path += drawing ? `L${at} ${y(bucket).toFixed(1)}` : `M${at} ${y(bucket).toFixed(1)}h0`;
    }
    drawing = bucket !== undefined;
  });
  el('path', { d: path, fill: 'none', stroke: 'var(--ink)', 'stroke-linejoin': 'round', 'stroke-linecap': 'round',
    ...look }, svg);
}

/**
 * @param {Element} svg
 * @param {Frame} frame
 * @param {number} low in milliseconds
 * @param {number} high
 * @param {Scale} y of milliseconds
 */
function drawTimesAxis(svg, frame, low, high, y) {
  for (const value of decades(low, high, 6)) {
    el('line', { x1: frame.left, x2: frame.right, y1: y(value), y2: y(value), stroke: 'var(--line)',
      'stroke-dasharray': '1 3' }, svg);
    el('text', { x: frame.left - 8, y: y(value) + 4, 'text-anchor': 'end' }, svg, roundMs(value));
  }
}

/**
 * @param {Element} svg
 * @param {HTMLCanvasElement} canvas
 * @param {Frame} frame
 */
function drawLatency(svg, canvas, frame) {
  const all = merged(run.latency ?? []);
  const low = bucketAt(all, 0.001) ?? 0;
  const high = (bucketAt(all, 1) ?? 1) + 1;
  const scale = linear(low - 1, high, frame.bottom, frame.top);
  /** @type {Scale} */
  const y = (bucket) => scale(Math.max(bucket, low - 1));
  drawHeat(canvas, frame, y);
  drawTimesAxis(svg, frame, bucketMs(low - 1, octave), bucketMs(high, octave),
    (value) => y(Math.log2(value * 1000) * octave));
  el('text', { x: 0, y: frame.top - 9, class: 'strong' }, svg, 'latency');
  drawShare(svg, frame, y, 0.99, { 'stroke-width': 1, opacity: 0.6 });
  drawShare(svg, frame, y, 0.5, { 'stroke-width': 1.8 });
}

/**
 * Where no latencies are known, the pauses are drawn instead.
 * @param {Element} svg
 * @param {Frame} frame
 */
function drawPauses(svg, frame) {
  const events = run.events.filter((event) => typeof event.gap_ms === 'number' && event.gap_ms > 0);
  el('text', { x: 0, y: frame.top - 9, class: 'strong' }, svg, 'write stall');
  if (events.length === 0) return;
  const pauses = events.map((event) => event.gap_ms ?? 0);
  const low = pauses.reduce((a, b) => Math.min(a, b)) * 0.6;
  const high = pauses.reduce((a, b) => Math.max(a, b)) * 1.3;
  const y = logarithmic(low, high, frame.bottom, frame.top);
  drawTimesAxis(svg, frame, low, high, y);
  for (const event of events) {
    const at = frame.x(event.at_ms);
    const tone = isSwap(event) ? colour(event.to ?? '?') : 'var(--bad)';
    const end = y(event.gap_ms ?? 0);
    el('line', { x1: at, x2: at, y1: frame.bottom, y2: end, stroke: tone, 'stroke-width': 2 }, svg);
    el('circle', { cx: at, cy: end, r: events.length > 100 ? 2.5 : 4.5, fill: tone }, svg);
  }
}

/**
 * Acknowledgements a second, in pieces that can be seen.
 * @param {number} wanted pieces at most
 * @returns {{ rates: number[], piece: number }} a piece lasts so many milliseconds
 */
function flowOf(wanted) {
  const ticks = Math.max(1, Math.ceil(run.duration_ms / run.tick_ms / wanted));
  const piece = ticks * run.tick_ms;
  const rates = [];
  for (let i = 0; i < run.acked.length; i += ticks) {
    const sum = run.acked.slice(i, i + ticks).reduce((a, b) => a + b, 0);
    const lasted = Math.min(piece, Math.max(run.duration_ms - i * run.tick_ms, run.tick_ms));
    rates.push(sum / lasted * 1000);
  }
  return { rates, piece };
}

/**
 * @param {Element} svg
 * @param {Frame} frame
 */
function drawFlow(svg, frame) {
  const { rates, piece } = flowOf((frame.right - frame.left) / 2);
  const asked = run.setup?.loop === 'open' && typeof run.setup.rate === 'number' ? run.setup.rate : 0;
  // What a pause has held up comes at once: a few high peaks must not flatten all else.
  const high = Math.max(valueAt([...rates].sort((a, b) => a - b), 0.98) || 0, asked, 1) * 1.1;
  const y = linear(0, high, frame.base, frame.flow);
  let path = `M${frame.left} ${frame.base}`;
  let end = frame.left;
  rates.forEach((value, i) => {
    const height = y(Math.min(value, high)).toFixed(1);
    const begin = frame.x(Math.min(i * piece, run.duration_ms));
    end = frame.x(Math.min((i + 1) * piece, run.duration_ms));
    path += `L${begin.toFixed(1)} ${height}L${end.toFixed(1)} ${height}`;
  });
  el('path', { d: `${path}L${end.toFixed(1)} ${frame.base}Z`, fill: 'var(--soft)', opacity: 0.35 }, svg);
  const label = asked || steps(0, high, 2).filter((value) => value > 0 && value <= high)[0];
  if (label) {
    el('line', { x1: frame.left, x2: frame.right, y1: y(label), y2: y(label),
      stroke: asked ? 'var(--ink)' : 'var(--line)', 'stroke-dasharray': asked ? '4 3' : '1 3' }, svg);
    el('text', { x: frame.left - 8, y: y(label) + 4, 'text-anchor': 'end' }, svg, shortCount(label));
  }
  el('text', { x: 0, y: frame.flow - 8, class: 'strong' }, svg, 'acks/s');
  el('line', { x1: frame.left, x2: frame.right, y1: frame.base, y2: frame.base, stroke: 'var(--faint)' }, svg);
}

/**
 * @param {Element} svg
 * @param {Frame} frame
 */
function drawTimeAxis(svg, frame) {
  for (const time of steps(0, run.duration_ms, frame.width / 110)) {
    const at = frame.x(time);
    el('line', { x1: at, x2: at, y1: frame.base, y2: frame.base + 4, stroke: 'var(--faint)' }, svg);
    const anchor = at > frame.right - 16 ? 'end' : 'middle';
    el('text', { x: at, y: frame.base + 18, 'text-anchor': anchor }, svg,
      run.duration_ms < 1000 ? roundMs(time) : `${Number((time / 1000).toPrecision(6))} s`);
  }
}

/**
 * Swaps as lines with their pause. Where numbers would touch, the largest are written; where lines
 * would, only theirs are drawn, and those that lead to a close look.
 * @param {Element} svg
 * @param {Frame} frame
 */
function drawSwaps(svg, frame) {
  /** @type {number[]} */
  const taken = [];
  const crowded = swaps.length > (frame.right - frame.left) / 10;
  const order = [...worstSwaps, ...swaps.filter((swap) => !paused(swap))];
  for (const swap of order) {
    const at = frame.x(swap.seal_at_ms ?? swap.at_ms);
    const room = taken.every((other) => Math.abs(other - at) >= 26);
    if (room) taken.push(at);
    const close = closeSwaps.some((other) => other.number === swap.number);
    if (!room && crowded && !close) continue;
    const place = close ? el('a', { href: `#swap${swap.number}` }, svg) : el('g', {}, svg);
    const failed = swap.error !== undefined;
    el('line', { x1: at, x2: at, y1: frame.chain, y2: frame.base,
      stroke: failed ? 'var(--bad)' : 'var(--ink)', opacity: failed ? 0.8 : 0.35 }, place);
    const pause = swap.gap_ms ?? 0;
    const number = pause >= 999.5 ? ms(pause) : pause >= 9.95 ? pause.toFixed(0) : pause.toFixed(1);
    const text = failed ? '✕' : !paused(swap) ? '–' : number;
    const look = swap === worstSwaps[0] ? 'strong' : failed ? 'bad' : '';
    if (room) el('text', { x: at, y: frame.chain - 7, 'text-anchor': 'middle', class: look }, place, text);
    el('title', {}, place, `swap ${swap.number}: ${swapText(swap)}`);
  }
  if (swaps.length === 0) return;
  el('text', { x: 0, y: frame.chain - 21 }, svg, 'write stall');
  el('text', { x: 0, y: frame.chain - 7 }, svg, 'in ms');
}

/**
 * @param {Swap} swap
 * @returns {string}
 */
function swapText(swap) {
  const what = `${printable(swap.from, 30)} → ${printable(swap.to, 30)}`;
  if (swap.error !== undefined) return `${what}, failed`;
  return paused(swap) ? `${what}, write stall ${ms(swap.gap_ms)}` : `${what}, writers idle`;
}

/**
 * Each from its begin to its end, with the pause that it cost.
 * @param {Element} svg
 * @param {Frame} frame
 */
function drawFaults(svg, frame) {
  /** @type {[from: number, to: number][]} where labels would touch, the worst fault keeps its own */
  const taken = [];
  for (const fault of worstFaults) {
    const begin = frame.x(fault.at_ms);
    const group = el('g', {}, svg);
    el('rect', { x: begin, y: 2, width: Math.max(frame.x(faultEnd(fault)) - begin, 2), height: 5,
      fill: 'var(--bad)', rx: 1 }, group);
    el('line', { x1: begin, x2: begin, y1: 2, y2: frame.base, stroke: 'var(--bad)', 'stroke-width': 1.4 }, group);
    el('title', {}, group, `${faultText(fault)}: write stall ${ms(fault.gap_ms)}`);
    const sign = fault.kind === 'kill' ? '✕' : fault.kind === 'pause' ? '‖' : printable(fault.kind, 12);
    const node = fault.node === undefined ? '' : ` n${fault.node}`;
    const text = `${sign}${node}${typeof fault.gap_ms === 'number' ? ` ${ms(fault.gap_ms)}` : ''}`;
    const room = text.length * 6.8 + 8;
    const before = begin + room > frame.width;
    const from = before ? begin - room : begin;
    if (taken.some(([begins, ends]) => from < ends && begins < from + room)) continue;
    taken.push([from, from + room]);
    el('text', { x: begin + (before ? -5 : 5), y: 20, 'text-anchor': before ? 'end' : 'start',
      class: 'bad', style: 'font-weight:600' }, group, text);
  }
}

/**
 * Failovers, elections and crashes as dashed lines.
 * @param {Element} svg
 * @param {Frame} frame
 */
function drawIncidents(svg, frame) {
  for (const event of incidents) {
    const at = frame.x(Math.min(event.at_ms, run.duration_ms));
    const group = el('g', { class: 'incident' }, svg);
    el('line', { x1: at, x2: at, y1: frame.chain, y2: frame.base, stroke: 'var(--bad)', 'stroke-dasharray': '3 3' }, group);
    el('path', { d: `M${at} ${frame.chain + stripHeight}l5 8h-10z`, fill: 'var(--bad)' }, group);
    el('title', {}, group, happeningText(event));
  }
}

/** @returns {Rows} a row for each tick of the latencies, or else of the acknowledgements */
function timelineRows() {
  const tick = (hasLatency && run.latency_tick_ms) || run.tick_ms;
  const { rates, piece } = flowOf(Math.ceil(run.duration_ms / tick));
  const events = run.events.filter((event) => event.error === undefined || event.observed).map((event) => ({
    at: Math.floor(event.at_ms / piece), text: happeningText({ ...event, what: event.observed ? event.what : faultText(event) }) }));
  return [['ms', 'acks_per_s', 'p50_ms', 'p99_ms', 'protocol', 'leader', 'events'], ...rates.map((acks, i) => {
    const rows = (hasLatency && run.latency?.[Math.floor((i + 0.5) * piece / tick)]) || [];
    const tenure = tenureAt(i * piece);
    return [i * piece, acks, ...[0.5, 0.99].map((share) => bucketMs(bucketAt(rows, share) ?? NaN, octave)),
      tenure?.segment.kind, tenure?.leader, events.filter(({ at }) => at === i).map(({ text }) => text).join(' | ')];
  })];
}

/**
 * What the charts show at one moment, as words.
 * @param {number} time in milliseconds since the start
 * @returns {string}
 */
function momentText(time) {
  const tenure = tenureAt(time);
  const { rates, piece } = flowOf(300);
  const words = [`${(time / 1000).toFixed(2)} s`];
  if (tenure) words.push(tenureText(tenure));
  words.push(`${count(rates[Math.min(Math.floor(time / piece), rates.length - 1)] ?? 0)} acks/s`);
  if (hasLatency && run.latency && run.latency_tick_ms) {
    const rows = run.latency[Math.min(Math.floor(time / run.latency_tick_ms), run.latency.length - 1)] ?? [];
    /** @type {(share: number) => string} */
    const at = (share) => ms(rows.length ? bucketMs(bucketAt(rows, share) ?? 0, octave) : undefined);
    words.push(`p50 ${at(0.5)}, p99 ${at(0.99)}`);
  }
  return words.join(' · ');
}

/**
 * A slider below the charts tells their figures at any moment; a mouse over them moves it too.
 * @param {HTMLElement} box
 * @param {Element} svg
 * @param {Frame} frame
 */
function addMoment(box, svg, frame) {
  const line = el('line', { y1: frame.chain, y2: frame.base, stroke: 'var(--ink)', 'stroke-dasharray': '2 2',
    visibility: 'hidden' }, svg);
  const style = `margin-left:${frame.left - 8}px;width:${frame.right - frame.left + 16}px`;
  const slider = html('input', { type: 'range', min: 0, max: 1000, value: 0, style,
    'aria-label': 'Time in the run' }, box);
  const seen = byId('timeline').clientWidth;
  const told = html('output', { class: 'soft', style: `max-width:${seen}px` }, box,
    `${hasLatency ? 'Thick line: median latency. Thin line: p99. ' : ''}Hover over the chart or `
    + 'move the slider to see the values at that time.');
  const show = () => {
    const time = Number(slider.value) / 1000 * run.duration_ms;
    const text = momentText(time);
    line.setAttribute('x1', String(frame.x(time)));
    line.setAttribute('x2', String(frame.x(time)));
    line.setAttribute('visibility', 'visible');
    slider.setAttribute('aria-valuetext', text);
    told.textContent = text;
  };
  slider.addEventListener('input', show);
  svg.addEventListener('pointermove', (event) => {
    const at = /** @type {PointerEvent} */ (event).clientX - svg.getBoundingClientRect().left;
    const share = (at - frame.left) / (frame.right - frame.left);
    slider.value = String(Math.round(Math.min(1, Math.max(0, share)) * 1000));
    show();
  });
}

function drawTimeline() {
  const box = byId('timeline');
  box.replaceChildren();
  const frame = frameOf(Math.max(box.clientWidth, 640));
  const { width, height } = frame;
  const chart = html('div', { class: 'chart', style: `width:${width}px` }, box);
  const canvas = html('canvas', { width: width * 2, height: height * 2, style: `width:${width}px;height:${height}px` }, chart);
  const svg = el('svg', { width, height, viewBox: `0 0 ${width} ${height}`, role: 'group',
    'aria-label': 'Timeline' }, chart);
  const nameless = drawChain(svg, frame);
  if (hasLatency) drawLatency(svg, canvas, frame);
  else drawPauses(svg, frame);
  drawFlow(svg, frame);
  drawTimeAxis(svg, frame);
  drawSwaps(svg, frame);
  drawFaults(svg, frame);
  drawIncidents(svg, frame);
  nameKinds(chart, nameless);
  addMoment(chart, svg, frame);
  offerSaving(box, svg, 'Timeline', timelineRows, { canvas, legend: [...nameless].map((name) => ({ name, stroke: colour(name) })) });
}
