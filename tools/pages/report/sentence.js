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
  const found = [[verdict.lost, 'lost'], [verdict.twice, 'duplicated'], [verdict.reordered, 'reordered'],
    [verdict.foreign, 'read but never written'], [verdict.low_tails, 'stale tail checks'],
    [verdict.violations, 'violation in the history']];
  return found.flatMap(([times, what]) => (times ? [`${count(times)} ${what}`] : []));
}

const unmet = (run.expectations ?? []).filter((expectation) => expectation.met !== true);

/** @returns {string} */
function sentence() {
  const broken = violations();
  if (broken.length > 0) return `Correctness check failed: ${broken.join(', ')}.`;
  if (run.verdict.acked === 0) return 'No record was acknowledged.';
  if (unmet[0]) return `Failed: ${printable(unmet[0].text, 200)}.`;
  const text = [eventSentence(), failoverSentence()].filter((part) => part).join(' ') || loadSentence();
  const longest = run.longest_gap_ms;
  return !longest || text.includes(` ${ms(longest)}`) ? text
    : `${text} Longest stall of the run: ${ms(longest)}.`;
}

/** @returns {string} */
function eventSentence() {
  const worst = worstSwaps[0];
  if (worst) {
    const pair = `${printable(worst.from, 30)}\u00a0→\u00a0${printable(worst.to, 30)}`;
    const done = swaps.length - failedSwaps.length;
    const live = done === worstSwaps.length ? counted(done, 'live swap')
      : `${counted(done, 'swap')}, ${count(worstSwaps.length)} of them under load`;
    if (worstSwaps.length === 1) return `${live} (${pair}): write stall ${ms(worst.gap_ms)}.`;
    const middle = median(worstSwaps.map((swap) => swap.gap_ms));
    return `${live}: median write stall ${ms(middle)}, maximum ${ms(worst.gap_ms)} (${pair}).`;
  }
  if (swaps.length > 0 && failedSwaps.length === swaps.length) {
    return swaps.length === 1 ? 'The swap failed.' : `All ${count(swaps.length)} swaps failed.`;
  }
  const fault = worstFaults.find((event) => typeof event.gap_ms === 'number');
  if (fault) return `${capital(faultText(fault))}: write stall ${ms(fault.gap_ms)}.`;
  return '';
}

/** @returns {string} empty if there was no failover, or if the sentence about a fault gives its stall */
function failoverSentence() {
  if (failovers.length === 0 || (worstSwaps.length === 0 && faults.some((fault) => fault.gap_ms))) return '';
  const longest = failovers.reduce((most, event) => Math.max(most, event.gap_ms ?? 0), 0);
  return `${counted(failovers.length, 'failover')}: write stall ${failovers.length > 1 ? 'up to ' : ''}${ms(longest)}.`;
}

/** @returns {string} */
function loadSentence() {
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
  const found = unmet.map((expectation) => `Failed: ${printable(expectation.text, 200)}.`)
    .filter((text) => text !== sentence());
  for (const line of run.left_out ?? []) {
    const what = run.not_checked?.includes(line) ? 'Not checked' : 'Left out';
    found.push(`${what} because only the simulator supports it: ${printable(line, 200)}`);
  }
  for (const event of run.events.filter((each) => each.kind !== 'swap' && each.error).slice(0, 3)) {
    const at = `${(event.at_ms / 1000).toFixed(2)} s`;
    const error = errorText(event);
    found.push(event.observed ? `The run failed at ${at}: ${error}` : `${capital(faultText(event))} at ${at} did not happen: ${error}`);
  }
  found.push(...[eventsText([run.verdict]), missedRate ? '' : lowerBoundsText([run])].filter((text) => text));
  const late = run.generator_late_ms?.[1] ?? 0;
  if (late > 5) {
    found.push(`The load generator ran ${ms(late)} behind schedule (p99). The machine was `
      + 'overloaded, so the times below are inflated.');
  }
  if (missedRate) {
    const asked = typeof run.setup?.rate === 'number' ? run.setup.rate : 0;
    const got = run.got_per_second ?? run.verdict.acked / run.duration_ms * 1000;
    found.push(`The target rate was ${rate(asked)}, but the run reached ${rate(got)}. Latencies are omitted `
      + 'because under overload they grow with the length of the run.');
  }
  for (const swap of failedSwaps.slice(0, 3)) {
    found.push(`Swap ${swap.number} (${printable(swap.from, 30)} → ${printable(swap.to, 30)}) failed: ${
      printable(swap.error ?? '', 500)}`);
  }
  if (failedSwaps.length > 3) {
    found.push(`${counted(failedSwaps.length - 3, 'more swap')} failed; see the event table for the errors.`);
  }
  const idle = swaps.length - failedSwaps.length - worstSwaps.length;
  if (idle > 0) {
    found.push(`${counted(idle, 'swap')} occurred while the writers were idle and ${
      idle === 1 ? 'is' : 'are'} excluded from the write stall statistics.`);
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
    html('strong', { class: 'good' }, place, '✓ No records lost or duplicated. ');
  } else {
    html('strong', {}, place, 'This run was not checked for lost records. ');
  }
  const read = verdict.read === undefined ? '' : `, ${count(verdict.read)} read back`;
  place.append(`${counted(verdict.acked, 'record')} acknowledged${read}. `);
  if (verdict.failed) html('strong', { class: 'bad' }, place, `${counted(verdict.failed, 'append')} failed. `);
  if (verdict.unknown) place.append(`The outcome of ${counted(verdict.unknown, 'append')} is unknown. `);
  const elections = incidents.filter(({ kind }) => kind === 'election');
  if (elections.length > 0) place.append(`${counted(elections.length, 'election')} changed the leader. `);
  const worst = worstFaults.find((fault) => typeof fault.gap_ms === 'number');
  if (worst) place.append(`${capital(faultText(worst))} stalled writes for ${ms(worst.gap_ms)}.`);
}

function writeSentence() {
  const text = sentence();
  const heading = byId('sentence');
  heading.textContent = text;
  if (violations().length + unmet.length > 0) heading.className = 'bad';
  document.title = run.title ? `${printable(run.title, 80)} – VirtualLog` : `VirtualLog: ${text}`;
  for (const warning of warnings()) html('li', {}, byId('warnings'), warning);
  writeVerdict();
}
