// The messages, and the picture as a whole.

const canvas = /** @type {HTMLCanvasElement} */ (byId('picture'));
const mostNames = 60;

/**
 * @param {Path2D} heads
 * @param {number} x
 * @param {number} y
 * @param {number} direction
 */
function addHead(heads, x, y, direction) {
  heads.moveTo(x, y);
  for (const turn of [-0.35, 0.35]) heads.lineTo(x - 7 * Math.cos(direction + turn), y - 7 * Math.sin(direction + turn));
  heads.closePath();
}

/**
 * Where there are more messages than pixels, each pixel is drawn once.
 * @param {Canvas} c
 * @param {Uint8Array} crossed by column and lane: a message passes from there to the next lane
 */
function drawUpright(c, crossed) {
  for (let lane = 0; lane + 1 < laneY.length; ++lane) {
    for (let x = 0; x < width; ++x) {
      const from = x;
      while (crossed[x * laneY.length + lane]) ++x;
      if (x > from) c.fillRect(from, laneY[lane], x - from, laneY[lane + 1] - laneY[lane]);
    }
  }
}

/**
 * @param {Canvas} c
 * @param {number} what class
 * @param {number} from
 * @param {number} to
 */
function drawClass(c, what, from, to) {
  const [lines, heads, lost] = [new Path2D(), new Path2D(), new Path2D()];
  const close = (view.to - view.from) / width < 120;
  const upright = to - from > width ? new Uint8Array(width * laneY.length) : null;
  for (let i = from; i < to; ++i) {
    const [sent, arrived, sender, receiver, kind] = messages[i];
    if (kind !== what || !isDrawn(i)) continue;
    const [ax, ay, by] = [xOf(sent), laneY[sender], laneY[receiver]];
    if (arrived < 0) {
      lost.moveTo(ax, ay);
      lost.lineTo(ax + 14, ay + (by - ay) * 0.35);
      continue;
    }
    const bx = xOf(arrived);
    if (upright && bx - ax < 3) {
      const column = Math.round(ax) * laneY.length;
      if (column >= 0) upright.fill(1, column + Math.min(sender, receiver), column + Math.max(sender, receiver));
      continue;
    }
    lines.moveTo(ax, ay);
    lines.lineTo(bx, by);
    if (close) addHead(heads, bx, by, Math.atan2(by - ay, bx - ax));
  }
  const { tone, opacity, wide } = lookOf(what);
  c.globalAlpha = past ? 0.95 : what === dataClass && to - from > 800 ? 0.18 : opacity;
  c.strokeStyle = c.fillStyle = computedColour(tone);
  c.lineWidth = wide;
  c.stroke(lines);
  if (upright) drawUpright(c, upright);
  c.fill(heads);
  c.setLineDash([3, 3]);
  c.stroke(lost);
  c.setLineDash([]);
  c.globalAlpha = 1;
}

/**
 * Where there is room for them.
 * @param {Canvas} c
 * @param {number[]} named
 */
function drawMessageNames(c, named) {
  setFont(c, 400, 11);
  /** @type {[x: number, y: number, wide: number][]} */
  const taken = [];
  for (const i of named) {
    const [sent, , from, to, , name] = messages[i];
    const [x, y] = [xOf(sent) + 5, laneY[from] + (laneY[to] > laneY[from] ? 14 : -8)];
    const text = printable(run.names[name], 60);
    const wide = c.measureText(text).width;
    if (taken.some((each) => Math.abs(each[1] - y) < 11 && x < each[0] + each[2] && each[0] < x + wide)) continue;
    taken.push([x, y, wide]);
    c.fillStyle = computedColour('--page');
    c.fillRect(x - 2, y - 9, wide + 4, 12);
    c.fillStyle = computedColour('--ink');
    c.fillText(text, x, y);
  }
}

/**
 * What is common lies below what decides.
 * @param {Canvas} c
 */
function drawMessages(c) {
  const [from, to] = [firstSince(view.from - longestWay), firstSince(view.to)];
  const order = run.classes.map((_, i) => i).sort((a, b) => lookOf(a).wide - lookOf(b).wide);
  for (const what of order) drawClass(c, what, from, to);
  const named = [];
  for (let i = from; i < to && named.length <= mostNames; ++i) {
    const [, arrived, , , what, , answer] = messages[i];
    const plain = what === dataClass && to - from > 130;
    if (answer !== 1 && arrived >= 0 && isDrawn(i) && !plain) named.push(i);
  }
  if (named.length <= mostNames || past) drawMessageNames(c, named);
  if (under === null) return;
  const [sent, arrived, sender, receiver] = messages[under];
  c.strokeStyle = computedColour('--ink');
  c.lineWidth = 3;
  c.beginPath();
  c.moveTo(xOf(sent), laneY[sender]);
  c.lineTo(xOf(arrived), laneY[receiver]);
  c.stroke();
}

function drawPicture() {
  width = byId('stage').clientWidth;
  const scale = devicePixelRatio || 1;
  canvas.width = Math.round(width * scale);
  canvas.height = Math.round(pictureHigh * scale);
  canvas.style.height = `${pictureHigh}px`;
  const c = canvas.getContext('2d');
  if (!c) return;
  c.scale(scale, scale);
  c.save();
  c.beginPath();
  c.rect(left, 0, width - left - right, pictureHigh);
  c.clip();
  for (const draw of [drawTimes, drawPauses, drawChain, drawSteps, drawLanes, drawMessages, drawMarks, drawAppends, drawAway]) draw(c);
  c.restore();
  drawNames(c);
  drawWhole(c);
}
