// What servers of somebody else made of the same load.

/** @returns {Peer} this log, as if it were one of them */
function ownRow() {
  const all = merged(servingKinds().map(([, histogram]) => histogram));
  /** @type {(share: number) => number} */
  const at = (share) => bucketMs(bucketAt(all, share) ?? 0, octave);
  const own = { name: 'VirtualLog', got_per_second: run.got_per_second };
  return all.length === 0 ? own
    : { ...own, latency_ms: { p50: at(0.5), p99: at(0.99), p999: at(0.999), max: at(1) } };
}

/**
 * @param {Peer} peer
 * @returns {string} "etcd 3.4.23"
 */
function peerName(peer) {
  return printable(`${peer.name} ${peer.version ?? ''}`.trim(), 60);
}

function writePeers() {
  const peers = run.beside ?? [];
  byId('beside').hidden = peers.length === 0;
  if (peers.length === 0) return;
  const body = addHead(byId('beside-table'), [['', 'text'], ['records/s', ''], ['', 'text'], ['p50', ''],
    ['p99', ''], ['p99.9', ''], ['max', '']]);
  const rows = [ownRow(), ...peers];
  const most = Math.max(...rows.map((peer) => peer.got_per_second ?? 0), 1);
  for (const peer of rows) {
    const row = html('tr', {}, body);
    html('th', { scope: 'row', class: 'text' }, row, peerName(peer));
    if (peer.error !== undefined) {
      html('td', { class: 'text', colspan: 6 }, row, printable(peer.error, 500));
      continue;
    }
    html('td', {}, row, peer.got_per_second === undefined ? '–' : count(peer.got_per_second));
    const bar = html('td', { class: 'text' }, row);
    const width = Math.round(((peer.got_per_second ?? 0) / most) * 120);
    el('rect', { width, height: 10, fill: 'var(--soft)' }, el('svg', { width: 120, height: 10, 'aria-hidden': 'true' }, bar));
    for (const value of [peer.latency_ms?.p50, peer.latency_ms?.p99, peer.latency_ms?.p999, peer.latency_ms?.max]) {
      html('td', {}, row, ms(value));
    }
  }
  const notes = byId('beside-notes');
  for (const peer of peers.filter((each) => each.terms)) {
    html('li', {}, notes, `${peerName(peer)}: ${printable(peer.terms ?? '', 500)}.`);
  }
  if (run.events.some((event) => !event.observed)) html('li', {}, notes, 'Swaps and faults were applied only to VirtualLog.');
}
