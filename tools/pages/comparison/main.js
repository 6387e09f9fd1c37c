// Puts the page together: for each scenario file its plots, its hosts and its table.

/** @type {{name: string, variants: Variant[], simulated?: unknown, about?: string, version?: string, machine?: string}[]} */
const files = JSON.parse(byId('runs').textContent ?? '').files;

const PLOTTED = [
  ['appends_per_s', 'Appends per second'], ['stall_ms', 'Longest stall, ms'],
  ['p50_ms', 'Median latency, ms'], ['p99_ms', '99th percentile, ms'],
  ['disk_bytes_per_byte', 'Bytes written to all disks, per byte appended'],
  ['busiest_sent_per_byte', 'Bytes sent by the busiest host, per byte appended'],
];
const TABULATED = [
  ['appends_per_s', 'appends/s'], ['p50_ms', 'p50 ms'], ['p90_ms', 'p90 ms'], ['p99_ms', 'p99 ms'],
  ['p999_ms', 'p99.9 ms'], ['max_ms', 'max ms'], ['stall_ms', 'write stall ms'], ['failed_appends', 'failed appends'],
  ...['faults', 'swaps', 'failovers', 'elections'].map((key) => [key, key]),
];

/**
 * Each variant is drawn when it is opened.
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addOperations(section, variants) {
  if (!variants[0].runs[0].operations) return;
  html('h3', {}, section, 'Operations over time in the first run, and their medians over all runs');
  for (const {name, runs} of variants) {
    const details = html('details', variants.length <= 2 ? {open: ''} : {}, section);
    html('summary', {}, details, printable(name));
    const draw = () => {
      if (!details.open || details.children.length > 1) return;
      drawCharts(details, timelineCharts(runs[0]));
      addOperationTable(details, runs);
      addListing(details, (runs[0].events ?? [])
        .map((event) => `${(event.at_ms / 1000).toFixed(3)} s  ${event.source}  ${happeningText(event)}`).join('\n'));
    };
    details.addEventListener('toggle', draw);
    draw();
  }
}

/**
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addHosts(section, variants) {
  html('h3', {}, section, 'Bytes by host, kB/s');
  const legend = html('p', {class: 'soft'}, section);
  for (const [kind, fill] of BYTE_KINDS) {
    html('span', {style: `color: ${fill}`}, legend, '\u25a0 ');
    html('span', {style: 'margin-right: 16px'}, legend, kind === 'written' ? 'written to disk' : kind);
  }
  const rates = variants.map(ratesByHost);
  const most = rates.flatMap((each) => [...each.values()]).flat(2).reduce((a, b) => Math.max(a, b), 0);
  addFigures(html('div', {class: 'plots small'}, section), variants.map(({name}) => name))
    .forEach((node, i) => drawHosts(node, variants[i].name, rates[i], most));
}

/**
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addTable(section, variants) {
  html('h3', {}, section, 'Medians of the writes');
  const table = html('table', {}, html('div', {class: 'scroll'}, section));
  const head = html('tr', {}, html('thead', {}, table));
  const columns = TABULATED.filter(([key]) => variants.every(({runs}) => runs.every((run) => key in run)));
  for (const title of ['variant', 'runs', 'failed runs', ...columns.map((each) => each[1])]) html('th', {}, head, title);
  const body = html('tbody', {}, table);
  for (const {name, runs} of variants) {
    const row = html('tr', {}, body);
    const failed = runs.filter((run) => !run.ok).length;
    html('th', {}, row, printable(name));
    html('td', {}, row, count(runs.length));
    html('td', failed > 0 ? {class: 'bad'} : {}, row, count(failed));
    for (const [key] of columns) html('td', {}, row, figure(medianOfRuns(runs.map((run) => run[key]))));
  }
}

/**
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addScenarios(section, variants) {
  if (!variants.some(({scenario}) => scenario)) return;
  html('h3', {}, section, 'What ran');
  for (const {name, scenario, runs: [run]} of variants) {
    const details = html('details', variants.length === 1 ? {open: ''} : {}, section);
    html('summary', {}, details, printable(name) + (run.log_replicas ? `: ${counted(run.cluster_nodes, 'node')}, ${
      counted(run.log_replicas, 'replica')} and a write quorum of ${run.log_write_quorum} at the start` : ''));
    addListing(details, scenario ?? '');
  }
}

function drawComparison() {
  byId('files').replaceChildren();
  for (const file of files) {
    const section = html('section', {}, byId('files'));
    html('h2', {}, section, printable(file.name));
    html('p', {}, section, `${file.simulated === false ? 'These figures are from real processes.' : 'These figures are simulated.'} ${
      printable(file.about ?? '')}`);
    if (file.version) html('p', {class: 'soft'}, section, printable(`VirtualLog ${file.version} ran on ${file.machine}.`, 300));
    if (file.variants.some(({mode}) => mode === 'checking')) {
      html('p', {class: 'soft'}, section, "The mode 'checking' looks for bugs, which changes the figures. Add the line 'mode measuring' to compare them.");
    }
    for (const {name, runs} of file.variants) {
      const text = `${eventsText(runs)} ${lowerBoundsText(runs)}`.trim();
      if (text) html('p', {class: 'bad'}, section, `${printable(name)}: ${text}`);
    }
    for (const line of new Set(file.variants.flatMap((variant) => variant.left_out ?? []))) {
      html('p', {class: 'bad'}, section, `Left out or not checked: ${printable(line, 200)}`);
    }
    for (const {name} of file.variants.filter(({runs}) => runs.some((run) => run.generator_late_p99_ms > 5))) {
      html('p', {class: 'bad'}, section, `${printable(name)}: the load generator itself was late, so some latencies are too high.`);
    }
    const variants = file.variants.filter(({runs}) => runs.length > 0);
    for (const {name} of file.variants.filter(({runs}) => runs.length === 0)) {
      html('p', {class: 'bad'}, section, `${printable(name)}: no run got as far as a measurement.`);
    }
    if (variants.length === 0) continue;
    addCurves(section, variants);
    addTails(section, variants);
    addOperations(section, variants);
    html('h3', {}, section, 'The writes of each run');
    html('p', {class: 'soft'}, section, 'Each dot is one run, and the bar marks the median. A red dot is a run that failed.');
    const plotted = PLOTTED.filter(([key]) => variants.every(({runs}) => runs.every((run) => key in run)));
    addFigures(html('div', {class: 'plots'}, section), plotted.map((each) => each[1]))
      .forEach((node, i) => drawSeeds(node, variants, plotted[i]));
    if (variants[0].runs[0].hosts.length > 0) addHosts(section, variants);
    addTable(section, variants);
    addScenarios(section, variants);
  }
}

const allVariants = files.flatMap(({variants}) => variants);
const allRuns = allVariants.flatMap(({runs}) => runs);
const failedRuns = allRuns.filter((run) => !run.ok).length;
const runWord = files.some(({simulated}) => simulated === false) ? 'run' : 'simulated run';
byId('sentence').textContent = `${counted(allRuns.length, runWord)} of ${counted(allVariants.length, 'variant')}` +
  (failedRuns > 0 ? `; ${count(failedRuns)} failed` : '');
redrawOnChange(drawComparison);
