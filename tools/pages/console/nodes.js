// A row for each node.

/** @typedef {{ row: HTMLElement, role: HTMLElement, bar: HTMLElement, fill: HTMLElement,
 *   figures: HTMLElement, buttons: HTMLElement }} Row */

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
    buttons: html('span', { class: 'choice' }, row) };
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

/**
 * The buttons of a node, which stay as they are while they mean the same.
 * @param {Feed} feed
 * @param {NodeState} node
 * @param {HTMLElement} place
 */
function offerOrders(feed, node, place) {
  /** @type {[name: string, order: string][]} */
  const wanted = [];
  if (allowed(feed, 'drain')) wanted.push(node.drained ? ['Undrain', 'undrain'] : ['Drain', 'drain']);
  if (allowed(feed, 'strike')) {
    if (node.serves) wanted.push(['Kill', 'kill'], ['Pause', 'pause']);
    else wanted.push(['Start', 'start'], ['Resume', 'resume']);
  }
  const names = wanted.map(([name]) => name).join();
  if (place.dataset.names === names) return;
  place.dataset.names = names;
  place.replaceChildren();
  for (const [name, what] of wanted) {
    /** @type {Attributes} */
    const look = what.endsWith('drain') ? {} : { class: 'danger' };
    const button = html('button', { ...look, 'aria-label': `${name} node ${node.node}` }, place, name);
    button.onclick = () => carryOut({ do: what, node: node.node });
  }
}

/** @param {Feed} feed */
function showNodes(feed) {
  const kind = chain.length > 0 ? chain[chain.length - 1][2] : '';
  const most = Math.max(50, ...feed.nodes.map(({ behind }) => behind ?? 0));
  for (const node of feed.nodes) {
    const { row, role, bar, fill, figures, buttons } = rowOf(node.node);
    row.className = node.serves ? 'node' : 'node away';
    row.title = node.address;
    role.className = node.leads ? 'role badge' : 'role';
    role.style.background = node.leads ? colour(kind) : '';
    role.textContent = printable(node.leads ? `${kind} leader` : roleOf(node), 200);
    bar.hidden = node.behind === undefined;
    fill.style.width = `${Math.min(100, (node.behind ?? 0) / most * 100)}%`;
    figures.textContent = figuresOf(node);
    offerOrders(feed, node, buttons);
  }
}
