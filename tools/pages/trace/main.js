// Says what came of it, offers what can be chosen, and draws.

/**
 * "2 swaps, 1 partition and 3 faults"
 * @returns {string}
 */
function happenings() {
  const number = (/** @type {string[]} */ ...kinds) => run.marks.filter((mark) => kinds.includes(mark.kind)).length;
  const parts = [[number('swap'), 'swap'], [number('cut'), 'partition'], [number('crash'), 'kill'],
    [number('pause', 'fault'), 'other fault'], [number('failover'), 'failover'], [number('election'), 'election']].filter(([times]) => Number(times) > 0)
    .map(([times, name]) => counted(Number(times), String(name)));
  return parts.join(', ').replace(/, ([^,]*)$/, ' and $1') || 'a run without swaps or faults';
}

function writeSentence() {
  const title = byId('sentence');
  const pause = run.gaps.length > 0 ? `Longest write stall: ${ms(run.gaps[0][0] / 1000)}. ` : '';
  title.textContent = `${count(run.acked)} appends acknowledged through ${happenings()}: no violation.`;
  if (run.violation) {
    title.className = 'bad';
    const wanted = run.violation.rule.startsWith('expected ');
    title.textContent = `${wanted ? 'Expectation failed' : 'Violation'}: ${printable(run.violation.rule, 300)}.`;
  }
  byId('verdict').textContent = `${run.violation ? `${printable(run.violation.why, 1000)}. ` : pause}`
    + 'Drag to pan. Scroll or press + and − to zoom. Click a message to show its causal history, '
    + 'and press Escape to clear the selection.';
  byId('origin').hidden = !run.origin;
  addListing(byId('origin'), run.origin ?? '');
}

function offerClasses() {
  run.classes.forEach((name, i) => {
    const button = html('button', { 'aria-pressed': String(shown[i]) }, byId('classes'));
    html('i', { style: `background:var(${lookOf(i).tone})` }, button);
    button.append(`${printable(name, 20)} ${count(messages.filter((message) => message[4] === i).length)}`);
    button.onclick = () => {
      shown[i] = !shown[i];
      button.setAttribute('aria-pressed', String(shown[i]));
      drawSoon();
    };
  });
}

function offerMarks() {
  for (const { t, text, source, new_leader } of run.marks) {
    const button = html('button', {}, html('li', {}, byId('marks')));
    html('span', {}, button, clock(t));
    button.append(printable(text, 200), printable(`${new_leader ? `; ${new_leader} leads` : ''}${
      source && source !== 'plan' ? ` (${source})` : ''}`, 100));
    button.onclick = () => {
      show(t - 60e3, t + 340e3);
      canvas.focus({ preventScroll: true });
    };
  }
}

/** A violation opens where the appends are that show it. */
function openAtViolation() {
  const ops = (run.violation?.ops ?? []).map((i) => run.ops[i]);
  if (ops.length === 0) return;
  const from = Math.min(...ops.map(([, sent]) => sent));
  const to = Math.max(...ops.map(([, sent, ended]) => Math.max(sent, ended)));
  const around = (to - from) * 1.6 + 1000;
  show(from - around, to + around);
}

writeSentence();
offerClasses();
offerMarks();
openAtViolation();
redrawOnChange(drawPicture);
