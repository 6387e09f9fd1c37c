// What pages draw with: elements, scales, colours. Text is always set as text, never as markup.

/** @typedef {Record<string, string | number>} Attributes */
/** @typedef {(value: number) => number} Scale */

/**
 * @template {Element} T
 * @param {T} node
 * @param {Attributes} attributes
 * @param {Element | null} parent
 * @param {string | null} text
 * @returns {T}
 */
function finish(node, attributes, parent, text) {
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, String(value));
  if (text !== null) node.textContent = text;
  if (parent) parent.appendChild(node);
  return node;
}

/**
 * @param {string} name of an SVG element
 * @param {Attributes} [attributes]
 * @param {Element | null} [parent]
 * @param {string | null} [text]
 * @returns {SVGElement}
 */
function el(name, attributes = {}, parent = null, text = null) {
  const node = document.createElementNS('http://www.w3.org/2000/svg', name);
  return finish(/** @type {SVGElement} */ (node), attributes, parent, text);
}

/**
 * @template {keyof HTMLElementTagNameMap} N
 * @param {N} name of an HTML element
 * @param {Attributes} [attributes]
 * @param {Element | null} [parent]
 * @param {string | null} [text]
 * @returns {HTMLElementTagNameMap[N]}
 */
function html(name, attributes = {}, parent = null, text = null) {
  return finish(document.createElement(name), attributes, parent, text);
}

/**
 * @param {string} id of an element that the page has
 * @returns {HTMLElement}
 */
function byId(id) {
  const node = document.getElementById(id);
  if (!node) throw new Error(`the page has no element '${id}'`);
  return node;
}

/**
 * @param {number} from
 * @param {number} to
 * @param {number} first where `from` is drawn
 * @param {number} last where `to` is drawn
 * @returns {Scale}
 */
function linear(from, to, first, last) {
  const factor = to > from ? (last - first) / (to - from) : 0;
  return (value) => first + (value - from) * factor;
}

/**
 * What lies below `from` is drawn there.
 * @param {number} from above 0
 * @param {number} to
 * @param {number} first where `from` is drawn
 * @param {number} last where `to` is drawn
 * @returns {Scale}
 */
function logarithmic(from, to, first, last) {
  const factor = to > from ? (last - first) / Math.log(to / from) : 0;
  return (value) => first + Math.log(Math.max(value, from) / from) * factor;
}

/**
 * Round values in steps of 1, 2 or 5, of which about `wanted` fit.
 * @param {number} from
 * @param {number} to
 * @param {number} wanted
 * @returns {number[]}
 */
function steps(from, to, wanted) {
  const raw = (to - from) / Math.max(1, wanted);
  if (!(raw > 0) || !Number.isFinite(raw)) return [from];
  const power = 10 ** Math.floor(Math.log10(raw));
  const step = ([1, 2, 5].find((digit) => digit * power >= raw * 0.999) ?? 10) * power;
  const values = [];
  for (let n = Math.ceil(from / step - 1e-9); n * step <= to + step * 1e-6; ++n) values.push(n * step);
  return values;
}

/**
 * Round values for a logarithmic axis from `low` to `high`: 1, 10, 100, and 2 and 5 where there is
 * room.
 * @param {number} low
 * @param {number} high
 * @param {number} wanted at most about so many
 * @returns {number[]}
 */
function decades(low, high, wanted) {
  const digits = Math.log10(high / low) * 3 <= wanted ? [1, 2, 5] : [1];
  const values = [];
  for (let power = Math.floor(Math.log10(low)); power <= Math.log10(high); ++power) {
    for (const digit of digits) {
      const value = Number((digit * 10 ** power).toPrecision(3));
      if (value >= low && value <= high) values.push(value);
    }
  }
  return values;
}

const knownKinds = ['sequencer', 'paxos', 'raft', 'ledger', 'isr', 'striped'];
/** @type {string[]} */
const otherKinds = [];

/**
 * The name of the colour of a protocol, the same on all pages.
 * @param {string} kind
 * @returns {string}
 */
function colourName(kind) {
  if (knownKinds.includes(kind)) return `--${kind}`;
  if (!otherKinds.includes(kind)) otherKinds.push(kind);
  return `--other${1 + (otherKinds.indexOf(kind) % 2)}`;
}

/**
 * @param {string} kind
 * @returns {string} for CSS
 */
function colour(kind) {
  return `var(${colourName(kind)})`;
}

/**
 * For a canvas, which knows no variables.
 * @param {string} name of a colour
 * @returns {string}
 */
function computedColour(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}

/**
 * Draws now, and again when the window gets another width or the colours change.
 * @param {() => void} draw
 */
function redrawOnChange(draw) {
  let width = 0;
  const look = () => {
    const now = document.documentElement.clientWidth;
    if (now === width) return;
    width = now;
    draw();
  };
  addEventListener('resize', look);
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', draw);
  look();
}

/**
 * Adds lines of the user's text as they are.
 * @param {Element} parent
 * @param {string} text
 */
function addListing(parent, text) {
  html('pre', {style: 'white-space: pre-wrap; overflow-wrap: anywhere; margin: 4px 0'}, parent,
    text.trim().split('\n').map((line) => printable(line)).join('\n'));
}
