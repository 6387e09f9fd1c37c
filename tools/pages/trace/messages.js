// Which messages are in view, which one is meant, and what led to it.

/**
 * What led to the chosen message; null: none is.
 * @type {Set<number> | null}
 */
let past = null;
/**
 * The one that the pointer is at.
 * @type {number | null}
 */
let under = null;

/**
 * @param {number} time
 * @returns {number} the first message that was sent then or later
 */
function firstSince(time) {
  let [low, high] = [0, messages.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (messages[middle][0] < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @param {number} i */
function isDrawn(i) {
  return shown[messages[i][4]] && (!past || past.has(i));
}

/**
 * @param {number} x
 * @param {number} y
 * @returns {number | null} the message whose line is there
 */
function messageAt(x, y) {
  let best = null;
  let closest = 7;
  const end = firstSince(timeAt(x + closest));
  for (let i = firstSince(timeAt(x - closest) - longestWay); i < end; ++i) {
    const [sent, arrived, from, to] = messages[i];
    if (arrived < 0 || !isDrawn(i)) continue;
    const [ax, ay, bx, by] = [xOf(sent), laneY[from], xOf(arrived), laneY[to]];
    const length = (bx - ax) ** 2 + (by - ay) ** 2;
    const share = Math.max(0, Math.min(1, ((x - ax) * (bx - ax) + (y - ay) * (by - ay)) / length));
    const distance = Math.hypot(x - ax - share * (bx - ax), y - ay - share * (by - ay));
    if (distance >= closest) continue;
    closest = distance;
    best = i;
  }
  return best;
}

const farBack = 400e3;

/**
 * Only what can have led to a message is drawn: what its sender had got before, and so on back. Appends
 * lead to everything, and are drawn only if the message is one.
 * @param {number | null} chosen
 */
function choose(chosen) {
  past = null;
  if (chosen !== null) {
    const [end, , sender, , what] = messages[chosen];
    past = new Set([chosen]);
    /** What each process had got until then can have counted. */
    const until = run.lanes.map(() => -1);
    until[sender] = end;
    for (let i = chosen - 1; i >= 0 && messages[i][0] > end - farBack; --i) {
      const [sent, arrived, from, to, kind] = messages[i];
      if (kind === lookupClass || arrived < 0 || arrived > until[to]) continue;
      until[from] = Math.max(until[from], sent);
      if (kind !== dataClass || what === dataClass) past.add(i);
    }
  }
  drawSoon();
}
