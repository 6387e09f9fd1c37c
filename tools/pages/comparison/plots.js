// The plots of an experiment: one figure over seeds, and the bytes of each host.

/** @typedef {{host: string, sent: number, received: number, written: number}} HostBytes */
/** @typedef {Record<string, number> & {seed: number, ok: number} & {hosts: HostBytes[]} & Measured} SimRun */
/**
 * @typedef {{name: string, kind: string, seconds: number, runs: SimRun[], choices?: Record<string, string>, left_out?: string[], mode?: string,
 *   scenario?: string, histograms?: Record<string, Histogram>, buckets_per_octave?: number}} Variant
 */

const ROW = 24;

/** @type {['sent' | 'received' | 'written', string][]} */
const BYTE_KINDS = [['sent', 'var(--ink)'], ['received', 'var(--faint)'], ['written', 'var(--paxos)']];

/**
 * Draws a horizontal axis with its grid. It is logarithmic if the values are far apart.
 * @param {SVGElement} svg
 * @param {number[]} values
 * @param {{left: number, right: number, bottom: number, log: boolean}} frame
 * @returns {Scale}
 */
function drawAxis(svg, values, {left, right, bottom, log}) {
  const most = values.reduce((a, b) => Math.max(a, b), 0) || 1;
  const least = values.reduce((a, b) => Math.min(a, b), most);
  const wide = log && least > 0 && most / least > 30;
  const x = wide ? logarithmic(least / 1.5, most * 1.2, left, right) : linear(0, most * 1.05, left, right);
  const room = (right - left) / 70;
  for (const value of wide ? decades(least / 1.5, most * 1.2, room) : steps(0, most * 1.05, room)) {
    el('line', {x1: x(value), x2: x(value), y1: 0, y2: bottom, stroke: 'var(--hair)'}, svg);
    el('text', {x: x(value), y: bottom + 14, 'text-anchor': 'middle'}, svg, figure(value));
  }
  return x;
}

/**
 * One row for each variant, with a dot for each seed.
 * @param {HTMLElement} parent
 * @param {Variant[]} variants each with runs
 * @param {string[]} plotted the key and the caption of the figure
 */
function drawSeeds(parent, variants, [key, caption]) {
  const width = parent.clientWidth;
  const letters = Math.min(Math.max(...variants.map(({name}) => name.length)), Math.floor(width / 17));
  const frame = {left: 7 * letters + 14, right: width - 60, bottom: variants.length * ROW + 4, log: true};
  const svg = el('svg', {width, height: frame.bottom + 20, role: 'img', 'aria-label': key}, parent);
  const x = drawAxis(svg, variants.flatMap(({runs}) => runs.map((run) => run[key])), frame);
  variants.forEach((variant, row) => {
    const y = row * ROW + 14;
    el('title', {}, el('text', {x: 0, y: y + 4}, svg, printable(variant.name, letters)), variant.name);
    variant.runs.forEach((run, i) => {
      const fill = run.ok ? colour(variant.kind) : 'var(--bad)';
      const dot = el('circle', {cx: x(run[key]), cy: y + ((i * 3) % 7) - 3, r: 3.5, fill, opacity: 0.55}, svg);
      el('title', {}, dot, `seed ${run.seed}: ${figure(run[key])}`);
    });
    const middle = medianOfRuns(variant.runs.map((run) => run[key]));
    el('line', {x1: x(middle), x2: x(middle), y1: y - 9, y2: y + 9, stroke: 'var(--ink)', 'stroke-width': 1.5}, svg);
    el('text', {x: width, y: y + 4, 'text-anchor': 'end', class: 'strong'}, svg, figure(middle));
  });
  offerSaving(parent, svg, caption, () => [['variant', 'seed', 'ok', key],
    ...variants.flatMap(({name, runs}) => runs.map((run) => [name, run.seed, run.ok, run[key]]))]);
}

/**
 * @param {Variant} variant
 * @returns {Map<string, number[][]>} for each host and each of BYTE_KINDS, the kB/s of all runs
 */
function ratesByHost(variant) {
  /** @type {Map<string, number[][]>} */
  const rates = new Map();
  for (const bytes of variant.runs.flatMap(({hosts}) => hosts)) {
    const own = rates.get(bytes.host) ?? BYTE_KINDS.map(() => []);
    BYTE_KINDS.forEach(([kind], i) => own[i].push(bytes[kind] / 1000 / (variant.seconds || 1)));
    rates.set(bytes.host, own);
  }
  return rates;
}

/**
 * Bars for the medians of each host, with a line from the lowest to the highest run.
 * @param {HTMLElement} parent
 * @param {string} name of the variant
 * @param {Map<string, number[][]>} rates
 * @param {number} most of all variants, so that they share a scale
 */
function drawHosts(parent, name, rates, most) {
  const width = parent.clientWidth;
  const frame = {left: 64, right: width - 24, bottom: rates.size * ROW + 4, log: false};
  const svg = el('svg', {width, height: frame.bottom + 20, role: 'img', 'aria-label': 'bytes by host'}, parent);
  const x = drawAxis(svg, [most], frame);
  [...rates].forEach(([host, kinds], row) => {
    el('text', {x: 0, y: row * ROW + 18}, svg, printable(host, 9));
    kinds.forEach((values, i) => {
      const [kind, fill] = BYTE_KINDS[i];
      const y = row * ROW + 5 + 6 * i;
      const bar = el('rect', {x: x(0), y, width: Math.max(0, x(medianOfRuns(values)) - x(0)), height: 5, fill}, svg);
      el('title', {}, bar, `${host} ${kind}: ${figure(medianOfRuns(values))} kB/s`);
      const ends = {x1: x(Math.min(...values)), x2: x(Math.max(...values))};
      el('line', {...ends, y1: y + 2.5, y2: y + 2.5, stroke: fill}, svg);
    });
  });
  offerSaving(parent, svg, `Bytes by host of ${name}`, () => [['host', ...BYTE_KINDS.map(([kind]) => `${kind}_kb_per_s`)],
    ...[...rates].flatMap(([host, kinds]) => kinds[0].map((_, run) => [host, ...kinds.map((values) => values[run])]))],
  {legend: BYTE_KINDS.map(([kind, stroke]) => ({name: `${kind}, kB/s`, stroke}))});
}
