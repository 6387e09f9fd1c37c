// The figures of each operation, which simulated and real runs have alike: timelines and a table.

/** @typedef {Record<string, number> & {name: string}} Slice */
/** @typedef {[at_ms: number, offered: number, answered: number, p50_ms: number, p99_ms: number]} Tick */
/** @typedef {Slice & {phases: Slice[], kinds: Slice[], timeline: Tick[], rate_reached: unknown}} Operation */
/** @typedef {{at_ms: number, what?: string, type?: string, source?: string, new_leader?: string}} Happening */
/** @typedef {{operations?: Operation[], marks?: {at_ms: number, text: string}[], events?: Happening[]}} Measured */

const SLICE_COLUMNS = [
  ['due', 'due'], ['unanswered', 'unanswered'], ['per_s', 'answers/s'], ['p50_ms', 'p50 ms'], ['p90_ms', 'p90 ms'],
  ['p99_ms', 'p99 ms'], ['p999_ms', 'p99.9 ms'], ['max_ms', 'max ms'],
];

/**
 * @param {Measured} measured
 * @returns {Operation[]} those of the clients, without swaps and trims
 */
function clientOperations(measured) {
  return (measured.operations ?? []).filter(({name, due}) => due > 0 && name !== 'swap' && name !== 'trim');
}

/**
 * @param {Happening} event
 * @returns {string}
 */
function happeningText({what, new_leader}) {
  return printable(`${what ?? ''}${new_leader ? `; ${new_leader} leads` : ''}`, 500);
}

/**
 * @param {Measured} measured
 * @returns {Chart[]} latency and throughput over time
 */
function timelineCharts(measured) {
  /** @type {(columns: [index: number, name: string][], idle: boolean) => ChartLine[]} */
  const lines = (columns, idle) => clientOperations(measured).flatMap(({name, timeline}, i) => columns.map((column, dashed) => ({
    name: `${name} ${column[1]}`,
    stroke: STROKES[i % STROKES.length],
    dashed: dashed > 0,
    points: timeline.filter((tick) => idle || tick[1] > 0).map((tick) => ({xs: [tick[0] / 1000], ys: [tick[column[0]]]})),
  })));
  // The swaps and failovers stand for the marks of their segments.
  const events = (measured.events ?? []).filter(({type}) => type !== undefined && type !== 'other');
  const phases = (measured.operations?.[0]?.phases ?? []).map(({name}) => name);
  /** @type {[number, string][]} */
  const marks = [
    ...(measured.marks ?? []).filter(({at_ms, text}) => events.length === 0 || at_ms === 0 || phases.includes(text)),
    ...events.map((event) => ({at_ms: event.at_ms, text: happeningText(event)})),
  ].sort((a, b) => a.at_ms - b.at_ms).map((mark) => [mark.at_ms / 1000, mark.text]);
  return [
    {caption: 'Latency, ms', across: 'second in which it was due', marks, log: true, lines: lines([[4, 'p99'], [3, 'p50']], false)},
    {caption: 'Operations per second', across: 'second', marks, lines: lines([[2, 'answered'], [1, 'due']], true)},
  ];
}

/**
 * @param {Record<string, number | undefined>[]} runs
 * @returns {string} what became of their events, or nothing if all succeeded on time
 */
function eventsText(runs) {
  const [due, failed, unstarted, skipped, late] = ['due', 'failed', 'unstarted', 'skipped', 'late']
    .map((name) => runs.reduce((sum, run) => sum + (run[`events_${name}`] ?? 0), 0));
  const lateness = late === 0 ? '' : `${count(late)} of ${counted(due, 'event')} began more than 50 ms late.`;
  if (failed + unstarted + skipped === 0) return lateness;
  return `${count(failed)} of ${counted(due, 'event')} failed, ${count(unstarted)} never began, and ${count(skipped)} ${
    skipped === 1 ? 'was' : 'were'} skipped. ${lateness}`.trim();
}

/**
 * @param {Measured[]} runs
 * @returns {string} a warning, or nothing if all operations were answered
 */
function lowerBoundsText(runs) {
  const open = runs.flatMap(clientOperations).reduce((sum, {unanswered}) => sum + unanswered, 0);
  return open > 0 ? `${counted(open, 'operation')} got no answer, so the latencies are lower bounds.` : '';
}

/**
 * Adds a table of the medians over some runs, by operation, phase and loglet type.
 * @param {HTMLElement} parent
 * @param {Measured[]} runs
 */
function addOperationTable(parent, runs) {
  /** @type {Map<string, Slice[]>} */
  const rows = new Map();
  /** @type {(name: string, slice: Slice) => void} */
  const add = (name, slice) => void (rows.get(name)?.push(slice) ?? rows.set(name, [slice]));
  for (const operation of runs.flatMap(({operations}) => operations ?? [])) {
    add(operation.name, operation);
    for (const phase of operation.phases) add(`${operation.name} in ${phase.name}`, phase);
    for (const kind of operation.kinds.length > 1 ? operation.kinds : []) add(`${operation.name} on ${kind.name}`, kind);
  }
  const table = html('table', {}, html('div', {class: 'scroll', tabindex: 0}, parent));
  const head = html('tr', {}, html('thead', {}, table));
  for (const title of ['operation', ...SLICE_COLUMNS.map((column) => column[1])]) html('th', {scope: 'col'}, head, title);
  const body = html('tbody', {}, table);
  for (const [name, slices] of rows) {
    const row = html('tr', {}, body);
    html('th', {scope: 'row'}, row, printable(name, 60));
    for (const [key] of SLICE_COLUMNS) html('td', {}, row, figure(medianOfRuns(slices.map((slice) => slice[key]))));
  }
  const behind = runs.flatMap(clientOperations).filter((each) => each.rate_reached === false).map(({name}) => name);
  if (behind.length === 0) return;
  html('p', {class: 'bad'}, parent, `The rate was not reached for: ${printable([...new Set(behind)].join(', '))}. `
    + 'These latencies grow with the length of the run.');
}
