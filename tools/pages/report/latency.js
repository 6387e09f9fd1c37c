// Latency by percentile for each kind of loglet, as lines and as a table.

const shares = [0.5, 0.9, 0.99, 0.999, 0.9999];

/**
 * @param {number} share
 * @returns {string} "99.9 %"
 */
function shareText(share) {
  return `${Number((share * 100).toFixed(4))} %`;
}

/** @returns {[kind: string, histogram: Histogram][]} those that served anybody */
function servingKinds() {
  return hasLatency ? Object.entries(run.kinds ?? {}).filter(([, histogram]) => total(histogram) > 0) : [];
}

/**
 * @param {Element} svg
 * @param {[kind: string, x: number, y: number][]} ends of the lines
 */
function nameLines(svg, ends) {
  let free = -Infinity;
  for (const [kind, x, y] of ends.sort((a, b) => a[2] - b[2])) {
    const at = Math.max(y, free);
    free = at + 15;
    el('text', { x: x + 8, y: at + 4, style: `fill:${colour(kind)};font-weight:600` }, svg, printable(kind, 12));
  }
}

function drawKinds() {
  const kinds = servingKinds();
  byId('latency').hidden = kinds.length === 0;
  if (kinds.length === 0) return;
  const box = byId('latency-chart');
  box.replaceChildren();
  const width = Math.min(box.clientWidth, 760);
  const [height, left, right] = [260, 62, width - 90];
  const svg = el('svg', { width, height, role: 'img', 'aria-label': 'Latency by percentile; the table below has the figures' }, box);
  const all = merged(kinds.map(([, histogram]) => histogram));
  const low = (bucketAt(all, 0.05) ?? 0) - 2;
  const high = (bucketAt(all, 1) ?? 0) + 2;
  const y = linear(low, high, height - 26, 8);
  // As many nines to the right as there were records to tell them.
  const nines = Math.min(4, Math.max(1, Math.log10(total(all))));
  /** @type {(share: number) => number} */
  const place = (share) => -Math.log10(1 - share);
  const x = linear(place(0.2), nines, left, right);
  for (const value of decades(bucketMs(low, octave), bucketMs(high, octave), 7)) {
    const at = y(Math.log2(value * 1000) * octave);
    el('line', { x1: left, x2: right, y1: at, y2: at, stroke: 'var(--line)' }, svg);
    el('text', { x: left - 8, y: at + 4, 'text-anchor': 'end' }, svg, roundMs(value));
  }
  for (const share of shares.filter((each) => place(each) <= nines + 1e-9)) {
    const at = x(place(share));
    el('line', { x1: at, x2: at, y1: 8, y2: height - 26, stroke: 'var(--line)' }, svg);
    el('text', { x: at, y: height - 8, 'text-anchor': 'middle' }, svg, shareText(share));
  }
  /** @type {[string, number, number][]} */
  const ends = [];
  for (const [kind, histogram] of kinds) {
    let path = '';
    let [endX, endY] = [left, 0];
    for (let p = place(0.2); p <= Math.min(nines, Math.log10(total(histogram))) + 1e-9; p += 0.02) {
      [endX, endY] = [x(p), y(bucketAt(histogram, 1 - 10 ** -p) ?? low)];
      path += `${path ? 'L' : 'M'}${endX.toFixed(1)} ${endY.toFixed(1)}`;
    }
    el('path', { d: path, fill: 'none', stroke: colour(kind), 'stroke-width': 2.2 }, svg);
    if (path) ends.push([kind, endX, endY]);
  }
  nameLines(svg, ends);
  offerSaving(box, svg, 'Latency by protocol', () => [['protocol', 'latency_ms', 'appends'],
    ...kinds.flatMap(([kind, histogram]) => histogram.map(([bucket, times]) => [kind, bucketMs(bucket, octave), times]))]);
}

function writeKinds() {
  const shown = shares.slice(0, 4);
  const body = addHead(byId('latency-table'), [['protocol', ''], ['records', ''],
    ...shown.map((share) => /** @type {[string, string]} */ ([`p${shareText(share).replace(' %', '')}`, ''])), ['max', '']]);
  for (const [kind, histogram] of servingKinds()) {
    const row = html('tr', {}, body);
    html('th', { scope: 'row', style: `color:${colour(kind)}` }, row, printable(kind, 40));
    html('td', {}, row, count(total(histogram)));
    // Older results have only the coarse histogram.
    const exact = run.operations?.[0]?.kinds.find(({name}) => name === kind);
    [...shown, 1].forEach((share, i) => html('td', {}, row,
      ms(exact?.[['p50_ms', 'p90_ms', 'p99_ms', 'p999_ms', 'max_ms'][i]] ?? bucketMs(bucketAt(histogram, share) ?? 0, octave))));
  }
}

function drawOperations() {
  if (!run.operations) return;
  byId('operations').hidden = false;
  const box = byId('operations-charts');
  box.replaceChildren();
  drawCharts(box, timelineCharts(run));
  addOperationTable(box, [run]);
}
