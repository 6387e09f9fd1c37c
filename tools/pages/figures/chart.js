// A chart of lines whose points may have a spread.

/**
 * @typedef {object} ChartPoint
 * @property {number[]} xs of all runs; the point lies at the medians
 * @property {number[]} ys
 * @property {string} [title] only a point with a title has a dot
 * @property {boolean} [hollow]
 */
/** @typedef {{name: string, stroke: string, dashed?: boolean, points: ChartPoint[]}} ChartLine */
/**
 * @typedef {object} Chart
 * @property {string} caption with the unit of the vertical axis
 * @property {string} across the title of the horizontal axis
 * @property {ChartLine[]} lines
 * @property {boolean} [log] the vertical axis is logarithmic if the values are far apart
 * @property {[x: number, text: string][]} [marks] vertical lines
 * @property {(x: number) => number} [stands] what a place on the horizontal axis stands for; its labels are then at 0, 1, 2...
 * @property {string[]} [categories] stand at 0, 1, 2... in place of numbers
 */

const STROKES = ['sequencer', 'paxos', 'raft', 'other1', 'ledger', 'isr', 'striped', 'other2'].map((name) => `var(--${name})`);

/**
 * @param {number} value
 * @returns {string} with three digits
 */
function figure(value) {
  return value >= 1000 ? count(Math.round(value)) : String(Number(value.toPrecision(3)));
}

/**
 * @param {number[]} values
 * @returns {number} of an even count, the mean of the middle two, as in the programs' tables
 */
function medianOfRuns(values) {
  const sorted = [...values].sort((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/**
 * @param {HTMLElement} grid
 * @param {string[]} captions
 * @returns {HTMLElement[]} the figures, all laid out before any is measured
 */
function addFigures(grid, captions) {
  return captions.map((caption) => {
    const node = html('figure', {}, grid);
    html('figcaption', {}, node, printable(caption));
    return node;
  });
}

/**
 * @param {SVGElement} svg
 * @param {Chart} chart
 * @param {number} width
 * @returns {[x: Scale, y: Scale]}
 */
function drawChartAxes(svg, chart, width) {
  const [left, right, top, bottom] = [58, width - 26, 30, 210];
  const points = chart.lines.flatMap((line) => line.points);
  const last = points.flatMap(({xs}) => xs).reduce((a, b) => Math.max(a, b), 0) || 1;
  const ys = points.flatMap((point) => point.ys);
  const most = ys.reduce((a, b) => Math.max(a, b), 0) || 1;
  const least = ys.reduce((a, b) => (b > 0 ? Math.min(a, b) : a), most);
  const log = chart.log && most / least > 20;
  const x = linear(chart.categories ? -0.3 : 0, last * 1.03, left, right);
  const y = log ? logarithmic(least / 1.5, most * 1.2, bottom, top) : linear(0, most * 1.05, bottom, top);
  for (const value of log ? decades(least / 1.5, most * 1.2, 8) : steps(0, most * 1.05, 5)) {
    el('line', {x1: left, x2: right, y1: y(value), y2: y(value), stroke: 'var(--hair)'}, svg);
    el('text', {x: left - 6, y: y(value) + 4, 'text-anchor': 'end'}, svg, figure(value));
  }
  el('line', {x1: left, x2: right, y1: bottom, y2: bottom, stroke: 'var(--line)'}, svg);
  for (const value of steps(0, last * 1.03, Math.min((right - left) / 60, chart.stands ? last * 1.03 : Infinity))) {
    const text = chart.categories ? printable(chart.categories[value] ?? '', 10) : String(chart.stands?.(value) ?? figure(value));
    el('text', {x: x(value), y: bottom + 16, 'text-anchor': 'middle'}, svg, text);
  }
  el('text', {x: (left + right) / 2, y: bottom + 34, 'text-anchor': 'middle'}, svg, printable(chart.across, 60));
  const free = [0, 0];  // of each row of labels
  for (const [at, text] of (chart.marks ?? []).filter((mark) => mark[0] <= last)) {
    el('title', {}, el('line', {x1: x(at), x2: x(at), y1: top - 4, y2: bottom, stroke: 'var(--line)'}, svg), text);
    const label = printable(text, 16);
    const row = free.findIndex((from) => from <= x(at));
    if (row < 0 || x(at) + 7 * label.length > width) continue;
    el('text', {x: x(at), y: top - 6 - 13 * row}, svg, label);
    free[row] = x(at) + 7 * label.length + 6;
  }
  return [x, y];
}

/**
 * @param {HTMLElement} parent
 * @param {Chart} chart
 */
function drawChart(parent, chart) {
  const width = parent.clientWidth;
  const svg = el('svg', {width, height: 250, role: 'img', 'aria-label': chart.caption}, parent);
  const [x, y] = drawChartAxes(svg, chart, width);
  const legend = html('p', {class: 'soft key'}, parent);
  for (const {name, stroke, dashed, points} of chart.lines) {
    const style = {fill: 'none', stroke, 'stroke-width': 1.6, 'stroke-dasharray': dashed ? '4 3' : 'none'};
    const middles = points.map(({xs, ys}) => [x(medianOfRuns(xs)), y(medianOfRuns(ys))]);
    el('polyline', {points: middles.join(' '), ...style}, svg);
    points.forEach(({xs, ys, title, hollow}, i) => {
      if (title === undefined) return;
      const [cx, cy] = middles[i];
      const d = `M${x(Math.min(...xs))} ${cy}H${x(Math.max(...xs))}M${cx} ${y(Math.min(...ys))}V${y(Math.max(...ys))}`;
      el('path', {d, stroke, class: 'spread'}, svg);
      el('title', {}, el('circle', {cx, cy, r: 3.2, stroke, fill: hollow ? 'var(--page)' : stroke}, svg), title);
    });
    const entry = html('span', {}, legend);
    el('path', {d: 'M0 4H18', ...style}, el('svg', {width: 22, height: 8, 'aria-hidden': 'true'}, entry));
    entry.append(printable(name, 60));
  }
  /** @type {(at: number) => string | number} */
  const across = (at) => chart.categories?.[at] ?? chart.stands?.(at) ?? at;
  offerSaving(parent, svg, chart.caption, () => [['line', chart.across, chart.caption],
    ...chart.lines.flatMap(({name, points}) => points.flatMap(({xs, ys}) => xs.map((at, i) => [name, across(at), ys[i]])))],
  {legend: chart.lines});
}

/**
 * @param {HTMLElement} parent
 * @param {Chart[]} charts
 */
function drawCharts(parent, charts) {
  addFigures(html('div', {class: 'plots'}, parent), charts.map(({caption}) => caption))
    .forEach((node, i) => drawChart(node, charts[i]));
}
