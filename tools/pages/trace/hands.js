// Pointer and keys: drag, zoom, and what a message is.

const stage = byId('stage');
const tip = byId('tip');
/**
 * Where each finger is.
 * @type {Map<number, number>}
 */
const fingers = new Map();
let moved = 0;

stage.addEventListener('wheel', (event) => {
  event.preventDefault();
  const sideways = Math.abs(event.deltaX) > Math.abs(event.deltaY) || event.shiftKey;
  if (!sideways) return zoom(Math.exp(event.deltaY * 0.0022), event.offsetX);
  const step = ((event.deltaX || event.deltaY) * (view.to - view.from)) / width;
  show(view.from + step, view.to + step);
}, { passive: false });

stage.addEventListener('pointerdown', (event) => {
  fingers.set(event.pointerId, event.offsetX);
  moved = 0;
  stage.setPointerCapture(event.pointerId);
});
stage.addEventListener('pointercancel', (event) => fingers.delete(event.pointerId));
stage.addEventListener('pointerup', (event) => {
  fingers.delete(event.pointerId);
  if (moved < 4) choose(messageAt(event.offsetX, event.offsetY));
});
stage.addEventListener('pointermove', (event) => {
  if (!fingers.has(event.pointerId)) return pointAt(event.offsetX, event.offsetY);
  const before = [...fingers.values()];
  fingers.set(event.pointerId, event.offsetX);
  const after = [...fingers.values()];
  if (before.length === 2) {
    const apart = Math.max(8, Math.abs(after[0] - after[1]));
    return zoom(Math.abs(before[0] - before[1]) / apart, (after[0] + after[1]) / 2);
  }
  moved += Math.abs(before[0] - after[0]);
  const step = ((before[0] - after[0]) * (view.to - view.from)) / (width - left - right);
  show(view.from + step, view.to + step);
});

/**
 * @param {number} x
 * @param {number} y
 */
function pointAt(x, y) {
  const found = messageAt(x, y);
  if (found === under) return;
  under = found;
  drawSoon();
  tip.hidden = found === null;
  if (found === null) return;
  const [sent, arrived, from, to, , name, answer, segment, bytes] = messages[found];
  tip.style.left = `${Math.max(0, Math.min(x + 14, width - 280))}px`;
  tip.style.top = `${y + 12}px`;
  tip.textContent = [`${printable(run.names[name], 200)}${answer === 1 ? ' (response)' : ''}`,
    `${printable(run.lanes[from].label)} → ${printable(run.lanes[to].label)}, ${clock(sent)}, in transit for ${clock(arrived - sent)}`,
    `${count(bytes)} bytes${segment >= 0 ? `, segment ${segment}` : ''}`].join('\n');
}

addEventListener('keydown', (event) => {
  // The browser keeps its own keys.
  if (event.ctrlKey || event.metaKey || event.altKey || (event.key === 'Home' && event.target !== canvas)) return;
  const step = (view.to - view.from) / 8;
  /** @type {Record<string, () => void>} */
  const keys = {
    ArrowLeft: () => show(view.from - step, view.to - step),
    ArrowRight: () => show(view.from + step, view.to + step),
    '+': () => zoom(0.7),
    '-': () => zoom(1.4),
    Home: () => show(0, run.end),
    Escape: () => choose(null),
  };
  const act = keys[event.key];
  if (!act) return;
  act();
  event.preventDefault();
});
