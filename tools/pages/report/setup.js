// What a run was made with: the command, the version, the machine and its load, whatever of it the run
// tells. Beside it that of the older run, since runs that were made differently say little about
// each other.

/**
 * @param {unknown} value
 * @returns {string}
 */
function valueText(value) {
  if (typeof value === 'string') return printable(value, 1000);
  if (typeof value === 'number') return Number.isInteger(value) ? count(value) : String(Number(value.toPrecision(4)));
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (Array.isArray(value)) return value.map(valueText).join(', ');
  return printable(JSON.stringify(value) ?? '', 1000);
}

/**
 * @param {Origin} origin
 * @returns {Map<string, string>} what is told, by name
 */
function factsOf(origin) {
  /** @type {Map<string, string>} */
  const facts = new Map();
  /** @type {(name: string, value: unknown) => void} */
  const add = (name, value) => {
    if (value === undefined || value === null || value === '') return;
    if (typeof value !== 'object' || Array.isArray(value)) {
      facts.set(printable(name.replace(/_/g, ' '), 60), valueText(value));
      return;
    }
    for (const [inner, each] of Object.entries(value)) add(name === 'setup' ? inner : `${name}: ${inner}`, each);
  };
  const whose = origin.setup?.own_nodes === false ? 'client ' : '';
  for (const [name, value] of /** @type {[string, unknown][]} */ ([['run', origin.title],
    ['command', origin.command], [`${whose}version`, origin.version],
    [`${whose}machine`, origin.machine], ['setup', origin.setup]])) {
    add(name, value);
  }
  if (origin.scenario) facts.set('scenario', origin.scenario);
  return facts;
}

function writeSetup() {
  const now = factsOf(run);
  const before = older ? factsOf(older) : new Map();
  const names = new Set([...now.keys(), ...before.keys()]);
  byId('setup').hidden = names.size === 0;
  /** @type {[string, string][]} */
  const columns = older ? [['', ''], ['this run', 'text'], ['older run', 'text']] : [['', ''], ['this run', 'text']];
  const body = addHead(byId('setup-table'), columns);
  for (const name of names) {
    const row = html('tr', {}, body);
    const differs = older !== null && name !== 'run' && name !== 'started' && now.get(name) !== before.get(name);
    html('th', { scope: 'row', class: 'soft' }, row, name);
    for (const facts of older ? [now, before] : [now]) {
      const text = facts.get(name) ?? '–';
      const cell = html('td', { class: 'text' }, row, name === 'command' || name === 'scenario' ? null : text);
      if (name === 'scenario') addListing(cell, text);
      if (name === 'command') html('code', {}, cell, text);
      if (differs && facts === before) html('strong', {}, cell, ' ≠');
    }
  }
}
