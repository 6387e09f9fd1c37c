// What the page may do to the cluster: nothing, unless the address that was opened holds a key.

/**
 * @param {Feed} feed
 * @param {string} group of orders
 * @returns {boolean}
 */
function allowed(feed, group) {
  return location.hash.length > 1 && feed.allow.includes(group);
}

/**
 * @param {{ do: string, kind?: string, node?: number }} wish
 * @returns {Promise<number>} the order's number
 */
async function order(wish) {
  const answer = await fetch('/order', { method: 'POST', headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ key: location.hash.slice(1), ...wish }) });
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return (await answer.json()).number;
}

/** @type {{ kind: string, node: number }} */
const wish = { kind: '', node: 0 };
const judgeEveryMs = 2000;
/**
 * The newest dry run. `about`: the wish and the state of the cluster. `number`: 0 while it is sent.
 * @type {{ about: string, number: number, at: number } | null}
 */
let dryRun = null;
/** @type {{ about: string, text: string, good: boolean } | null} of the last one that has ended */
let verdict = null;
const go = /** @type {HTMLButtonElement} */ (byId('go'));

function forgetVerdict() {
  dryRun = verdict = null;
  go.disabled = true;
}

/**
 * Repeats the dry run when the wish or the cluster has changed, and every few seconds.
 * @param {Feed} feed
 * @returns {typeof verdict} null: there is none for this state yet
 */
function judgeWish(feed) {
  const about = JSON.stringify([wish, version, feed.nodes.map(({ serves, drained }) => [serves, drained])]);
  const judged = feed.orders.find(({ number }) => number === dryRun?.number);
  if (dryRun && judged?.over) {
    verdict = { about: dryRun.about, good: judged.error === '', text: `${judged.command.replace(' --dry-run', '')}: ${
      judged.error || 'the dry run found no problems. Writes will stall for a few milliseconds.'}` };
  }
  if (dryRun?.about !== about || (judged?.over !== false && performance.now() > dryRun.at + judgeEveryMs)) {
    const begun = dryRun = { about, number: 0, at: performance.now() };
    order({ do: 'plan', ...wish }).then((number) => { begun.number = number; }, (error) => {
      if (dryRun === begun) verdict = { about, good: false, text: error.message };
    });
  }
  return verdict?.about === about ? verdict : null;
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
    forgetVerdict();
  });
  offerChoice('leaders', feed.nodes.map(({ node }) => node), (node) => `led by node ${node}`,
    (node) => node === wish.node, (node) => {
      wish.node = node === wish.node ? 0 : node;
      forgetVerdict();
    });
  const found = wish.kind === '' ? null : judgeWish(feed);
  go.disabled = !found?.good || underWay.has('swap');
  const text = printable(wish.kind === '' ? 'Choose a protocol.' : found?.text ?? 'Checking the nodes…');
  byId('plan').className = found?.good === false ? 'bad' : 'soft';
  if (byId('plan').textContent !== text) byId('plan').textContent = text;
}

/** @type {Map<string, number>} by subject, the order that has not ended; 0 while it is sent */
const underWay = new Map();

/**
 * One click is one order, and a subject has one order at a time.
 * @param {MouseEvent} click
 * @param {string} subject
 * @param {{ do: string, kind?: string, node?: number }} wanted
 * @param {HTMLElement} refusal beside the button
 */
async function carryOut(click, subject, wanted, refusal) {
  // The second click of a double click may land on the button that has replaced the first one.
  if (click.detail > 1 || underWay.has(subject)) return;
  underWay.set(subject, 0);
  refusal.textContent = '';
  try {
    underWay.set(subject, await order(wanted));
  } catch (error) {
    underWay.delete(subject);
    refusal.textContent = printable(/** @type {Error} */ (error).message);
  }
}

let shownOrders = '';

/** @param {Feed} feed */
function showOrders(feed) {
  const newest = Math.max(0, ...feed.orders.map(({ number }) => number));
  for (const [subject, number] of underWay) {
    const open = feed.orders.some((each) => each.number === number && !each.over);
    if (number > 0 && number <= newest && !open) underWay.delete(subject);
  }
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
