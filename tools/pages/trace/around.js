// All of the picture but the messages. Each function draws one thing on the canvas.

/** @typedef {CanvasRenderingContext2D} Canvas */

const family = 'system-ui, "Segoe UI", "Liberation Sans", sans-serif';

/**
 * @param {Canvas} c
 * @param {number} weight
 * @param {number} [size]
 */
function setFont(c, weight, size = 12) {
  c.font = `${weight} ${size}px ${family}`;
}

/** @param {Canvas} c */
function drawTimes(c) {
  setFont(c, 400);
  c.textAlign = 'center';
  for (const time of steps(view.from, view.to, width / 120)) {
    c.fillStyle = computedColour('--hair');
    c.fillRect(xOf(time), chainTop, 1, lanesBottom - chainTop);
    c.fillStyle = computedColour('--soft');
    const fits = xOf(time) > left + 26 && xOf(time) < width - right - 26;
    if (fits) c.fillText(clock(time), xOf(time), lanesBottom + 14);
  }
}

/** @param {Canvas} c */
function drawPauses(c) {
  setFont(c, 600);
  for (const [length, from, to] of run.gaps) {
    c.fillStyle = computedColour('--shade');
    c.fillRect(xOf(from), lanesTop - 6, xOf(to) - xOf(from), lanesBottom - lanesTop + 6);
    const [start, end] = [Math.max(xOf(from), left), Math.min(xOf(to), width - right)];
    c.fillStyle = computedColour('--bad');
    if (end - start > 110) c.fillText(`no ack for ${ms(length / 1000)}`, (start + end) / 2, lanesTop + 8);
  }
  c.textAlign = 'left';
}

/** @param {Canvas} c */
function drawChain(c) {
  setFont(c, 600);
  for (const { index, kind, from, to } of run.segments) {
    c.fillStyle = computedColour(colourName(kind));
    c.fillRect(xOf(from), chainTop, Math.max(xOf(to) - xOf(from) - 1, 1), chainHigh);
    const start = Math.max(xOf(from), left);
    const words = `#${index} ${printable(kind, 20)}`;
    c.fillStyle = computedColour('--page');
    if (Math.min(xOf(to), width) - start > c.measureText(words).width + 12) c.fillText(words, start + 6, chainTop + 16);
  }
}

/**
 * @param {Mark} mark
 * @returns {string} its colour
 */
function toneOf({ kind }) {
  return computedColour(['swap', 'phase', 'heal', 'other'].includes(kind) ? '--ink' : '--bad');
}

/** @param {Canvas} c */
function drawMarks(c) {
  setFont(c, 400, 11);
  let free = -Infinity;
  for (const mark of run.marks.filter(({ t }) => t >= view.from && t <= view.to)) {
    const x = xOf(mark.t);
    c.fillStyle = toneOf(mark);
    c.fillRect(x, lanesTop - 18, 1, 14);
    if (x < free) continue;
    const text = printable(mark.text, 28);
    c.fillText(text, x + 4, lanesTop - 8);
    free = x + c.measureText(text).width + 10;
  }
}

const stepLooks = new Map(Object.entries({
  plan: ['--line', '--ink', 'plan'],
  prepare: ['--faint', '--page', 'prepare'],
  seal: ['--bad', '--page', 'seal'],
  write: ['--ink', '--page', 'write chain'],
  first: ['--good', '--page', 'first append'],
}));

/** @param {Canvas} c */
function drawSteps(c) {
  setFont(c, 600, 11);
  for (const [name, from, to] of run.changes.flatMap((change) => change.steps)) {
    const [tone, ink, words] = stepLooks.get(name) ?? ['--faint', '--page', name];
    const wide = xOf(to) - xOf(from);
    c.fillStyle = computedColour(tone);
    c.fillRect(xOf(from), stepsTop, Math.max(wide - 0.7, 1), 15);
    const text = `${words} ${ms((to - from) / 1000)}`;
    c.fillStyle = computedColour(ink);
    if (c.measureText(text).width < wide - 8) c.fillText(text, xOf(from) + 5, stepsTop + 11.5);
  }
}

/**
 * Whoever acknowledges appends has the colour of the protocol.
 * @param {Canvas} c
 */
function drawLanes(c) {
  c.fillStyle = computedColour('--faint');
  run.lanes.forEach((_, lane) => {
    let from = 0;
    for (const away of run.away.filter((each) => each.lane === lane && each.kind === 'down')) {
      c.fillRect(xOf(from), laneY[lane] - 0.5, xOf(away.from) - xOf(from), 1);
      from = away.to;
    }
    c.fillRect(xOf(from), laneY[lane] - 0.5, xOf(run.end) - xOf(from), 1);
  });
  for (const [lane, from, to, kind] of run.leads) {
    c.fillStyle = computedColour(colourName(kind));
    c.fillRect(xOf(from), laneY[lane] - 3, Math.max(xOf(to) - xOf(from), 3), 6);
  }
}

/** @param {Canvas} c */
function drawAway(c) {
  const bad = computedColour('--bad');
  c.strokeStyle = bad;
  setFont(c, 600);
  for (const { lane, from, to, kind, words } of run.away) {
    const [y, start, end] = [laneY[lane], xOf(from), xOf(to)];
    const down = kind === 'down';
    c.beginPath();
    if (down) {
      c.setLineDash([2, 4]);
      c.moveTo(start, y);
      c.lineTo(end, y);
    } else {
      c.rect(start, y - 9, end - start, 18);
    }
    c.lineWidth = 1.5;
    c.stroke();
    c.setLineDash([]);
    if (end < left || start > width) continue;
    const text = (down ? '✕ ' : '') + printable(words ?? (down ? 'killed' : 'unreachable'), 60);
    const x = Math.max(start, left) + 10;
    c.fillStyle = computedColour('--page');
    c.fillRect(x - 3, y - 26, c.measureText(text).width + 6, 16);
    c.fillStyle = bad;
    c.fillText(text, x, y - 14);
  }
}

/**
 * From the call to the acknowledgement; dashed if it failed, or nobody knows.
 * @param {Canvas} c
 */
function drawAppends(c) {
  const marked = new Set(run.violation?.ops ?? []);
  const usual = new Path2D();
  /** @type {Map<number, number>} up to where each row is drawn */
  const drawn = new Map();
  run.ops.forEach(([lane, sent, ended, at, failed], i) => {
    const until = ended >= 0 ? ended : Math.min(run.end, sent + 3e5);
    if (until < view.from || sent > view.to) return;
    const y = laneY[lane] - 7 - appendRows[i] * 4.6;
    const good = ended >= 0 && !failed;
    if (good && !marked.has(i)) {
      const start = Math.max(xOf(sent), drawn.get(y) ?? -Infinity);
      if (xOf(until) < start) return;
      const end = Math.max(xOf(until), start + 1);
      usual.rect(start, y - 0.8, end - start, 1.6);
      drawn.set(y, end);
      return;
    }
    c.strokeStyle = computedColour('--bad');
    c.globalAlpha = marked.size > 0 && !marked.has(i) ? 0.35 : 0.8;
    c.lineWidth = marked.has(i) ? 5 : 1.6;
    c.setLineDash(good ? [] : [4, 3]);
    c.beginPath();
    c.moveTo(xOf(sent), y);
    c.lineTo(Math.max(xOf(until), xOf(sent) + 1), y);
    c.stroke();
    c.globalAlpha = 1;
    if (!marked.has(i) || at < 0) return;
    setFont(c, 600, 13);
    c.fillStyle = computedColour('--bad');
    c.fillText(`acknowledged at position ${at}`, xOf(until) + 10, y + 4);
  });
  c.setLineDash([]);
  c.globalAlpha = marked.size > 0 ? 0.35 : 0.8;
  c.fillStyle = computedColour('--soft');
  c.fill(usual);
  c.globalAlpha = 1;
}

/** @param {Canvas} c */
function drawNames(c) {
  setFont(c, 600);
  c.textAlign = 'right';
  c.fillStyle = computedColour('--ink');
  run.lanes.forEach(({ label }, lane) => c.fillText(printable(label, 11), left - 10, laneY[lane] + 4));
  c.fillStyle = computedColour('--soft');
  c.fillText('chain', left - 10, chainTop + 16);
  c.textAlign = 'left';
}

const density = new Array(300).fill(0);
for (const [, sent] of run.ops) ++density[Math.min(299, Math.max(0, Math.floor((sent / run.end) * 300)))];

/**
 * The whole run, and which part of it is seen.
 * @param {Canvas} c
 */
function drawWhole(c) {
  const top = lanesBottom + 26;
  const x = linear(0, run.end, left, width - right);
  c.fillStyle = computedColour('--panel');
  c.fillRect(left, top, width - left - right, miniHigh);
  for (const { kind, from, to } of run.segments) {
    c.fillStyle = computedColour(colourName(kind));
    c.fillRect(x(from), top, x(to) - x(from), 4);
  }
  c.fillStyle = computedColour('--faint');
  const most = Math.max(1, ...density);
  density.forEach((count, i) => {
    const high = (count / most) * (miniHigh - 8);
    c.fillRect(x((i / 300) * run.end), top + miniHigh - high, (width - left - right) / 300 + 0.3, high);
  });
  for (const mark of run.marks) {
    c.fillStyle = toneOf(mark);
    c.fillRect(x(mark.t), top, 2, miniHigh);
  }
  c.strokeStyle = computedColour('--ink');
  c.lineWidth = 1.5;
  c.strokeRect(x(view.from) + 0.7, top + 0.7, Math.max(x(view.to) - x(view.from) - 1.4, 3), miniHigh - 1.4);
}
