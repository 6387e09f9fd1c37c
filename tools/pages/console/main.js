// Asks again and again, as long as somebody looks.

const periodMs = 250;
const retryMs = 1000;

/**
 * @param {string} bad
 * @param {string} rest
 */
function sayAll(bad, rest) {
  const parts = byId('sentence').children;
  [bad, rest].forEach((text, i) => {
    if (parts[i].textContent !== text) parts[i].textContent = printable(text);
  });
}

/** @param {Feed} feed */
function show(feed) {
  byId('live').hidden = !feed.fresh;
  showOrders(feed);
  if (!feed.fresh) return sayAll('', 'Asking the nodes…');
  sayAll(feed.sentence.bad, feed.sentence.rest);
  const rate = samples.length > 1 ? rateBetween(samples[samples.length - 1][0] - 1000, samples[samples.length - 1][0]) : NaN;
  const parts = [`log ${printable(feed.log, 60)}`, counted(feed.tail, 'record')];
  if (rate >= 0) parts.push(`${count(rate)}/s`);
  if (feed.problem) parts.push(printable(feed.problem));
  byId('figures').textContent = parts.join(', ');
  drawChain(feed.tail);
  drawFlow(feed.now);
  showNodes(feed);
  return showSwap(feed);
}

async function turn() {
  let wait = periodMs;
  try {
    if (!document.hidden) show(await askFeed());
  } catch (error) {
    sayAll('The console server is not responding. ', 'It may have stopped. The log does not depend on it.');
    byId('live').hidden = true;
    wait = retryMs;
  }
  setTimeout(turn, wait);
}

byId('go').onclick = (event) => {
  carryOut(event, 'swap', { do: 'swap', ...wish }, byId('refusal'));
  forgetVerdict();
};
// Another key makes the refusals of the old one void.
addEventListener('hashchange', () => {
  for (const refusal of document.querySelectorAll('[role=alert]')) refusal.textContent = '';
  forgetVerdict();
});
offerSpans();
turn();
