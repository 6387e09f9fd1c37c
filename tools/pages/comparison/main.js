// Puts the page together: for each scenario file its plots, its hosts and its table.

/** @type {{name: string, variants: Variant[]}[]} */
const files = JSON.parse(byId('runs').textContent ?? '').files;

const PLOTTED = [
  ['appends_per_s', 'Appends per second'], ['stall_ms', 'Longest stall, ms'],
  ['p50_ms', 'Median latency, ms'], ['p99_ms', '99th percentile, ms'],
  ['disk_bytes_per_byte', 'Bytes written to all disks, per byte appended'],
  ['busiest_sent_per_byte', 'Bytes sent by the busiest host, per byte appended'],
];
const TABULATED = [
  ['appends_per_s', 'appends/s'], ['p50_ms', 'p50 ms'], ['p90_ms', 'p90 ms'], ['p99_ms', 'p99 ms'],
  ['p999_ms', 'p99.9 ms'], ['max_ms', 'max ms'], ['stall_ms', 'stall ms'], ['failed_appends', 'failed appends'],
];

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
    .forEach((node, i) => drawHosts(node, rates[i], most));
}

/**
 * @param {HTMLElement} section
 * @param {Variant[]} variants
 */
function addTable(section, variants) {
  html('h3', {}, section, 'Medians over the seeds');
  const table = html('table', {}, html('div', {class: 'scroll'}, section));
  const head = html('tr', {}, html('thead', {}, table));
  for (const title of ['variant', 'seeds', 'failed runs', ...TABULATED.map((each) => each[1])]) html('th', {}, head, title);
  const body = html('tbody', {}, table);
  for (const {name, runs} of variants) {
    const row = html('tr', {}, body);
    const failed = runs.filter((run) => !run.ok).length;
    html('th', {}, row, printable(name));
    html('td', {}, row, count(runs.length));
    html('td', failed > 0 ? {class: 'bad'} : {}, row, count(failed));
    for (const [key] of TABULATED) html('td', {}, row, figure(median(runs.map((run) => run[key]))));
  }
}

function drawComparison() {
  byId('files').replaceChildren();
  for (const file of files) {
    const section = html('section', {}, byId('files'));
    html('h2', {}, section, printable(file.name));
    const variants = file.variants.filter(({runs}) => runs.length > 0);
    for (const {name} of file.variants.filter(({runs}) => runs.length === 0)) {
      html('p', {class: 'bad'}, section, `${printable(name)}: no run got as far as a measurement.`);
    }
    if (variants.length === 0) continue;
    addFigures(html('div', {class: 'plots'}, section), PLOTTED.map((each) => each[1]))
      .forEach((node, i) => drawSeeds(node, variants, PLOTTED[i][0]));
    addHosts(section, variants);
    addTable(section, variants);
  }
}

const allVariants = files.flatMap(({variants}) => variants);
const allRuns = allVariants.flatMap(({runs}) => runs);
const failedRuns = allRuns.filter((run) => !run.ok).length;
byId('sentence').textContent = `${counted(allRuns.length, 'simulated run')} of ${counted(allVariants.length, 'variant')}` +
  (failedRuns > 0 ? `; ${count(failedRuns)} failed` : '');
redrawOnChange(drawComparison);
