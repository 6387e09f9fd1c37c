// The tail latencies of all variants in one chart.

/**
 * @param {Histogram} histogram
 * @param {number} octave buckets
 * @returns {ChartPoint[]} each bucket at the number of nines of the share that it reaches
 */
function tailPoints(histogram, octave) {
  const all = total(histogram);
  let above = all;
  // The slowest one stands half a rank below 100 %, which the axis does not have.
  const points = histogram.map(([bucket, times]) => ({
    xs: [Math.log10(all / Math.max(above -= times, 0.5))], ys: [bucketMs(bucket, octave)],
  }));
  return [...points.slice(0, 1).map(({ys}) => ({xs: [0], ys})), ...points];
}

/**
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addTails(section, variants) {
  const names = new Set(variants.flatMap(({runs}) => runs).flatMap(clientOperations).map(({name}) => name));
  /** @type {Chart[]} */
  const charts = [...names].map((operation) => ({
    caption: `Tail latency of ${operation}, ms`,
    across: 'percentile',
    stands: (/** @type {number} */ nines) => Number((100 - 100 / 10 ** nines).toPrecision(10)),
    log: true,
    lines: variants.map(({name, runs, histograms, buckets_per_octave}, i) => ({
      name: runs.flatMap(clientOperations).some((each) => each.name === operation && each.rate_reached === false)
        ? `${name} (rate not reached)` : name,
      stroke: STROKES[i % STROKES.length],
      dashed: i >= STROKES.length,
      points: tailPoints(histograms?.[operation] ?? [], buckets_per_octave || 8),
    })).filter(({points}) => points.length > 0),
  })).filter(({lines}) => lines.length > 0);
  if (charts.length === 0) return;
  html('h3', {}, section, 'Tail latency');
  html('p', {class: 'soft'}, section, 'Each line has the operations of all runs of a variant, and ends at the slowest one.');
  drawCharts(section, charts);
}
