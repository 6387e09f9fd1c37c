// Curves over a numeric variable: latency against throughput, and throughput against the variable.

/**
 * @param {Variant[]} variants
 * @returns {{name: string, values: string[]} | undefined} the numeric variable with the most values
 */
function sweptVariable(variants) {
  const swept = Object.keys(variants[0].choices ?? {})
    .map((name) => ({name, values: [...new Set(variants.map(({choices}) => choices?.[name] ?? ''))]}))
    .filter(({values}) => values.length > 1 && values.every((value) => /^\d/.test(value)))
    .sort((a, b) => b.values.length - a.values.length)[0];
  // Values with different units keep the order of the file.
  const units = new Set(swept?.values.map((value) => value.replace(/^[\d.]+/, '')));
  if (units.size === 1) swept.values.sort((a, b) => parseFloat(a) - parseFloat(b));
  return swept;
}

/** @type {Record<string, number>[]} */
const UNIT_FAMILIES = [
  {us: 1, ms: 1e3, s: 1e6, min: 6e7},
  {B: 1, kB: 1e3, KB: 1e3, KiB: 2 ** 10, MB: 1e6, MiB: 2 ** 20, GB: 1e9, GiB: 2 ** 30},
];

/**
 * @param {string[]} values
 * @returns {{numbers: number[], unit: string} | undefined} in the unit of the last one, if all are comparable numbers
 */
function asNumbers(values) {
  const units = values.map((value) => /^[\d.]+ ?([A-Za-z%/]*)$/.exec(value)?.[1]);
  const unit = units[units.length - 1];
  if (unit === undefined || values.some((value) => value.includes('..'))) return undefined;
  /** @type {(name: string) => string} */
  const base = (name) => name.replace('/s', '');
  const sizes = UNIT_FAMILIES.find((family) => base(unit) in family) ?? {[base(unit)]: 1};
  const numbers = values.map((value, i) => parseFloat(value) * sizes[base(units[i] ?? '?')] / sizes[base(unit)]);
  return numbers.every(Number.isFinite) ? {numbers, unit} : undefined;
}

/**
 * @param {SimRun} run
 * @returns {number} its writes and reads per second
 */
function throughput(run) {
  return run.appends_per_s + (run.operations?.find(({name}) => name === 'read')?.per_s ?? 0);
}

/**
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addCurves(section, variants) {
  const swept = sweptVariable(variants);
  if (!swept) return;
  const numeric = asNumbers(swept.values);
  /** @type {(variant: Variant) => number} */
  const place = ({choices}) => {
    const index = swept.values.indexOf(choices?.[swept.name] ?? '');
    return numeric?.numbers[index] ?? index;
  };
  /** @type {(variant: Variant) => string} */
  const lineOf = ({choices, kind}) => Object.entries(choices ?? {}).filter(([name]) => name !== swept.name)
    .map((choice) => choice.join('=')).join(' ') || kind;
  /** @type {(at: (run: SimRun, variant: Variant) => number[][]) => ChartLine[]} */
  const lines = (at) => [...new Set(variants.map(lineOf))].map((name, i) => ({
    name,
    stroke: STROKES[i % STROKES.length],
    dashed: i >= STROKES.length,
    points: variants.filter((each) => lineOf(each) === name).sort((a, b) => place(a) - place(b)).flatMap((variant) => {
      const pairs = variant.runs.flatMap((run) => at(run, variant));
      if (pairs.length === 0) return [];
      const [xs, ys] = [0, 1].map((axis) => pairs.map((pair) => pair[axis]));
      return [{xs, ys, title: `${variant.name}: ${figure(medianOfRuns(ys))}`, hollow: variant.runs.some((run) => clientOperations(run).some((each) => each.rate_reached === false))}];
    }),
  }));
  const names = new Set(variants.flatMap(({runs}) => runs).flatMap(clientOperations).map(({name}) => name));
  /** @type {Chart[]} */
  const charts = [...names].flatMap((name) => ['p50', 'p99'].map((percentile) => ({
    caption: `${name} ${percentile}, ms`,
    across: 'writes and reads per second',
    log: true,
    lines: lines((run) => clientOperations(run).filter((each) => each.name === name).map((each) => [throughput(run), each[`${percentile}_ms`]])),
  })));
  charts.push({
    caption: 'Writes and reads per second', across: numeric?.unit ? `${swept.name}, ${numeric.unit}` : swept.name,
    categories: numeric ? undefined : swept.values,
    lines: lines((run, variant) => [[place(variant), throughput(run)]]),
  });
  html('h3', {}, section, 'Latency against throughput');
  html('p', {class: 'soft'}, section, `Each dot is the median for one value of ${printable(swept.name)}, and its bars reach from the lowest `
    + 'to the highest run. At a hollow dot the rate was not reached, so the latency grows with the length of the run.');
  drawCharts(section, charts);
}
