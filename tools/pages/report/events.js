// All swaps and faults as a table, for exact figures and for who cannot see the charts.

/**
 * @param {Element} table
 * @param {[title: string, look: string][]} columns
 * @returns {Element} where the rows go
 */
function addHead(table, columns) {
  const head = html('tr', {}, html('thead', {}, table));
  for (const [title, look] of columns) html('th', { scope: 'col', class: look }, head, title);
  return html('tbody', {}, table);
}

function writeEvents() {
  const listed = run.events.filter((event) => !endings.includes(event.kind));
  byId('events').hidden = listed.length === 0;
  byId('events-title').textContent = `Event table (${counted(listed.length, 'event')})`;
  const timed = swaps.some((swap) => swap.parts_ms);
  /** @type {[string, string][]} */
  const columns = [['time', ''], ['event', 'text'], ['write stall', ''], ['call duration', '']];
  if (timed) for (const [, name] of partNames) columns.push([name, '']);
  const caused = listed.some((event) => event.source !== undefined);
  if (caused) columns.push(['source', 'text'], ['new leader', 'text']);
  const failed = listed.some((event) => event.error !== undefined);
  if (failed) columns.push(['error', 'text']);
  const body = addHead(byId('events-table'), columns);
  let number = 0;
  for (const event of listed) {
    const row = html('tr', {}, body);
    const late = event.at_ms - (event.due_ms ?? event.at_ms);
    html('td', {}, row, `${(event.at_ms / 1000).toFixed(2)} s${late > 50 ? ` (${ms(late)} late)` : ''}`);
    html('td', { class: 'text' }, row, isSwap(event)
      ? `${++number}  ${printable(event.from ?? '?', 40)} → ${printable(event.to ?? '?', 40)}${
        event.observed ? ` (${printable(event.what ?? '', 500)})` : ''}`
      : event.observed ? printable(event.what ?? '', 500) : `✕ ${faultText(event)}`);
    html('td', {}, row, event.error === undefined ? ms(event.gap_ms) : 'failed');
    html('td', {}, row, ms(event.call_ms));
    if (timed) for (const [key] of partNames) html('td', {}, row, ms(event.parts_ms?.[key]));
    for (const text of caused ? [event.source, event.new_leader] : []) html('td', { class: 'text' }, row, printable(text ?? '', 40));
    if (failed) html('td', { class: 'text' }, row, errorText(event));
  }
}
