// A row for each node.

/** @typedef {{ row: HTMLElement, role: HTMLElement, bar: HTMLElement, fill: HTMLElement,
 *   figures: HTMLElement, buttons: HTMLElement, refusal: HTMLElement }} Row */

/** @type {Map<number, Row>} */
const rows = new Map();

/**
 * @param {number} node
 * @returns {Row}
 */
function rowOf(node) {
  const known = rows.get(node);
  if (known) return known;
  const row = html('div', { class: 'node' }, byId('nodes'));
  html('span', { class: 'dot' }, row);
  html('strong', {}, row, `node ${node}`);
  const role = html('span', { class: 'role' }, row);
  const figures = html('span', {}, row);
  const bar = html('span', { class: 'behind' }, figures);
  const made = { row, role, bar, fill: html('i', {}, bar), figures: html('small', { class: 'soft' }, figures),
    buttons: html('span', { class: 'choice' }, row), refusal: html('span', { class: 'refusal bad', role: 'alert' }, row) };
  rows.set(node, made);
  return made;
}

/**
 * @param {NodeState} node
 * @returns {string}
 */
function roleOf(node) {
  if (!node.serves) return node.problem ? `${node.state}: ${node.problem}` : node.state;
  const words = node.behind === undefined ? 'no replica' : 'replica';
  return node.drained ? `${words}, drained` : words;
}

/**
 * @param {NodeState} node
 * @returns {string}
 */
function figuresOf(node) {
  const parts = [];
  if (node.behind !== undefined) parts.push(node.behind > 0 ? `${count(node.behind)} behind` : 'up to date');
  if (node.syncs !== undefined) parts.push(`${count(node.syncs)} fsyncs/s`);
  return parts.join(', ');
}

/** @type {Record<string, string[]>} what can be done to a process in each state */
const strikes = { running: ['Kill', 'Pause'], paused: ['Kill', 'Resume'], down: ['Start'] };

/**
 * The buttons of a node, which stay as they are while they mean the same.
 * @param {Feed} feed
 * @param {NodeState} node
 * @param {Row} row
 */
function offerOrders(feed, node, { buttons, refusal }) {
  const wanted = [];
  if (allowed(feed, 'drain')) wanted.push(node.drained ? 'Undrain' : 'Drain');
  if (allowed(feed, 'strike')) wanted.push(...strikes[feed.processes[node.node]] ?? []);
  if (buttons.dataset.names !== wanted.join()) {
    buttons.dataset.names = wanted.join();
    buttons.replaceChildren();
    for (const name of wanted) {
      const drains = name.endsWith('rain');
      const subject = `${drains ? 'drain' : 'strike'} ${node.node}`;
      const button = html('button', { class: drains ? '' : 'danger', 'aria-label': `${name} node ${node.node}`,
        'data-subject': subject }, buttons, name);
      button.onclick = (event) => carryOut(event, subject, { do: name.toLowerCase(), node: node.node }, refusal);
    }
  }
  for (const button of buttons.querySelectorAll('button')) button.disabled = underWay.has(button.dataset.subject ?? '');
}

/** @param {Feed} feed */
function showNodes(feed) {
  const kind = chain.length > 0 ? chain[chain.length - 1][2] : '';
  const most = Math.max(50, ...feed.nodes.map(({ behind }) => behind ?? 0));
  for (const node of feed.nodes) {
    const { row, role, bar, fill, figures } = rowOf(node.node);
    row.className = node.serves ? 'node' : 'node away';
    row.title = node.address;
    role.className = node.leads ? 'role badge' : 'role';
    role.style.background = node.leads ? colour(kind) : '';
    role.textContent = printable(node.leads ? `${kind} leader` : roleOf(node), 200);
    bar.hidden = node.behind === undefined;
    fill.style.width = `${Math.min(100, (node.behind ?? 0) / most * 100)}%`;
    figures.textContent = figuresOf(node);
    offerOrders(feed, node, rowOf(node.node));
  }
}
