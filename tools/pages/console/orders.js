// What the page may do to the cluster: nothing, unless the address that was opened holds a key.

const key = location.hash.slice(1);

/**
 * @param {Feed} feed
 * @param {string} group of orders
 * @returns {boolean}
 */
function allowed(feed, group) {
  return key !== '' && feed.allow.includes(group);
}

/**
 * @param {{ do: string, kind?: string, node?: number }} wish
 * @returns {Promise<number>} the order's number
 */
async function order(wish) {
  const answer = await fetch('/order', { method: 'POST', headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ key, ...wish }) });
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return (await answer.json()).number;
}

/** @type {{ kind: string, node: number }} */
const wish = { kind: '', node: 0 };
let plan = 0;  // the number of the order that judges the wish; 0: none yet

/** @param {string} text */
function sayPlan(text) {
  const place = byId('plan');
  if (place.textContent !== text) place.textContent = text;
}

async function judgeWish() {
  plan = 0;
  if (wish.kind === '') return sayPlan('Choose a protocol.');
  sayPlan('Checking the nodes…');
  const asked = { ...wish };
  try {
    const number = await order({ do: 'plan', ...wish });
    if (asked.kind === wish.kind && asked.node === wish.node) plan = number;
  } catch (error) {
    sayPlan(String(error));
  }
  return undefined;
}

/**
 * A button for each value, of which one or none is chosen.
 * @template {string | number} T
 * @param {string} place
 * @param {T[]} values
 * @param {(value: T) => string} name
 * @param {(value: T) => boolean} chosen
 * @param {(value: T) => void} choose
 */
function offerChoice(place, values, name, chosen, choose) {
  const all = byId(place);
  if (all.dataset.values !== JSON.stringify(values)) {
    all.dataset.values = JSON.stringify(values);
    all.replaceChildren();
    for (const value of values) html('button', {}, all, name(value)).onclick = () => choose(value);
  }
  values.forEach((value, i) => all.children[i].setAttribute('aria-pressed', String(chosen(value))));
}

/** @param {Feed} feed */
function showSwap(feed) {
  byId('swap').hidden = !allowed(feed, 'swap');
  if (byId('swap').hidden) return;
  offerChoice('kinds', feed.kinds, (kind) => printable(kind, 20), (kind) => kind === wish.kind, (kind) => {
    wish.kind = kind;
    judgeWish();
  });
  offerChoice('leaders', feed.nodes.map(({ node }) => node), (node) => `led by node ${node}`,
    (node) => node === wish.node, (node) => {
      wish.node = node === wish.node ? 0 : node;
      judgeWish();
    });
  const judged = feed.orders.find(({ number }) => number === plan);
  const go = /** @type {HTMLButtonElement} */ (byId('go'));
  go.disabled = !judged || !judged.over || judged.error !== '';
  if (!judged || !judged.over) return;
  const command = judged.command.replace(' --dry-run', '');
  sayPlan(`${command}: ${judged.error || 'the dry run found no problems. Writes will stall for a few milliseconds.'}`);
}

/** @param {{ do: string, kind?: string, node?: number }} wanted */
async function carryOut(wanted) {
  try {
    await order(wanted);
  } catch (error) {
    html('li', { class: 'bad' }, byId('orders'), String(error));
  }
}

let shownOrders = '';

/** @param {Feed} feed */
function showOrders(feed) {
  const orders = feed.orders.filter(({ command }) => !command.endsWith('--dry-run')).reverse();
  const now = JSON.stringify(orders);
  if (now === shownOrders) return;
  shownOrders = now;
  const place = byId('orders');
  place.replaceChildren();
  for (const { text, command, lines, over, error } of orders) {
    const item = html('li', {}, place);
    const end = over ? (error ? `: ${error}` : ': done') : ' …';
    html('span', error ? { class: 'bad' } : {}, item, printable(text + end));
    const more = [command ? `$ ${command}` : '', ...lines].filter((line) => line !== '');
    if (more.length > 0) html('pre', {}, item, more.map((line) => printable(line)).join('\n'));
  }
}
