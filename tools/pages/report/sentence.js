// The answer as a sentence, then what spoils it, then what became of the records.

/**
 * @param {number} value
 * @returns {string} "5,000/s"
 */
function rate(value) {
  return `${count(value)}/s`;
}

/** @returns {string[]} what must never happen, and did */
function violations() {
  const verdict = run.verdict;
  /** @type {[number | undefined, string][]} */
  const found = [[verdict.lost, 'lost'], [verdict.twice, 'doubled'], [verdict.reordered, 'reordered'],
    [verdict.foreign, 'that nobody wrote'], [verdict.low_tails, 'tail checks too low'],
    [verdict.violations, 'violation in its history']];
  return found.flatMap(([times, what]) => (times ? [`${count(times)} ${what}`] : []));
}

/** @returns {string} */
function sentence() {
  const broken = violations();
  if (broken.length > 0) return `The log broke its promises: ${broken.join(', ')}.`;
  if (run.verdict.acked === 0) return 'No record was acknowledged.';
  const worst = worstSwaps[0];
  if (worst) {
    const pair = `${printable(worst.from, 30)}\u00a0→\u00a0${printable(worst.to, 30)}`;
    const live = `${count(swaps.length - failedSwaps.length)} live swaps`;
    if (worstSwaps.length === 1) return `A live swap (${pair}): writers paused ${ms(worst.gap_ms)}.`;
    const middle = median(worstSwaps.map((swap) => swap.gap_ms));
    return `${live}: writers paused ${ms(middle)} in the median, ${ms(worst.gap_ms)} at worst (${pair}).`;
  }
  if (swaps.length > 0 && failedSwaps.length === swaps.length) {
    return swaps.length === 1 ? 'The swap failed.' : `All ${count(swaps.length)} swaps failed.`;
  }
  const fault = faults.find((event) => typeof event.gap_ms === 'number');
  if (fault) return `${capital(faultText(fault))}: writers paused ${ms(fault.gap_ms)}.`;
  return `${counted(run.verdict.acked, 'record')} in ${ms(run.duration_ms)}, ${
    rate(run.verdict.acked / run.duration_ms * 1000)}; no live swap.`;
}

/**
 * @param {string} text
 * @returns {string}
 */
function capital(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** @returns {string[]} what makes the figures worth less, the worst first */
function warnings() {
  const found = [];
  const late = run.generator_late_ms?.[1] ?? 0;
  if (late > 5) {
    found.push(`The load generator itself was up to ${ms(late)} late (p99): the machine was busy `
      + 'with other work, and all times below are too long.');
  }
  if (missedRate) {
    const asked = typeof run.setup?.rate === 'number' ? run.setup.rate : 0;
    const got = run.got_per_second ?? run.verdict.acked / run.duration_ms * 1000;
    found.push(`Asked ${rate(asked)}, got ${rate(got)}: latencies of such a run grow with its length and `
      + 'say nothing, so none are shown.');
  }
  for (const swap of failedSwaps.slice(0, 3)) {
    found.push(`Swap ${swap.number} (${printable(swap.from, 30)} → ${printable(swap.to, 30)}) failed: ${
      printable(swap.error ?? '', 500)}`);
  }
  if (failedSwaps.length > 3) {
    found.push(`${counted(failedSwaps.length - 3, 'more swap')} failed; the table of all swaps says why.`);
  }
  const idle = swaps.length - failedSwaps.length - worstSwaps.length;
  if (idle > 0) {
    found.push(`${counted(idle, 'swap')} met no writer with anything to write, and ${
      idle === 1 ? 'is' : 'are'} not counted as a pause.`);
  }
  return found;
}

/** What became of the records, and what faults cost. */
function writeVerdict() {
  const verdict = run.verdict;
  const place = byId('verdict');
  const broken = violations();
  if (broken.length > 0) {
    html('strong', { class: 'bad' }, place, `✕ ${capital(broken.join(', '))}. `);
  } else if (verdict.read !== undefined && verdict.lost !== undefined) {
    html('strong', { class: 'good' }, place, '✓ Nothing lost, nothing doubled. ');
  } else {
    html('strong', {}, place, 'It was not checked whether records were lost. ');
  }
  const read = verdict.read === undefined ? '' : `, ${count(verdict.read)} read back`;
  place.append(`${counted(verdict.acked, 'record')} acknowledged${read}. `);
  if (verdict.failed) place.append(`${counted(verdict.failed, 'append')} failed. `);
  if (verdict.unknown) place.append(`The outcome of ${counted(verdict.unknown, 'append')} stayed unknown. `);
  const worst = faults.filter((fault) => typeof fault.gap_ms === 'number')
    .sort((a, b) => (b.gap_ms ?? 0) - (a.gap_ms ?? 0))[0];
  if (worst) place.append(`${capital(faultText(worst))} cost ${ms(worst.gap_ms)}.`);
}

function writeSentence() {
  const text = sentence();
  const heading = byId('sentence');
  heading.textContent = text;
  if (violations().length > 0) heading.className = 'bad';
  document.title = run.title ? `${printable(run.title, 80)} – VirtualLog` : `VirtualLog: ${text}`;
  for (const warning of warnings()) html('li', {}, byId('warnings'), warning);
  writeVerdict();
}
