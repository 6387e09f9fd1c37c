// An experiment as vlog-sim writes it (docs/experiment/scenarios.md). Times are microseconds since its start.

/**
 * `to`: -1 if it never arrived. `answer`: 0 for a question, 2 if it says no. `segment`: -1 for none.
 * @typedef {[sent: number, arrived: number, from: number, to: number, what: number, name: number,
 *   answer: number, segment: number, bytes: number]} Sent a message
 */
/** @typedef {[lane: number, sent: number, ended: number, at: number, failed?: number]} Append -1: not known */
/** @typedef {{ id: string, label: string, kind: string }} Lane */
/** @typedef {{ index: number, kind: string, from: number, to: number, why?: string }} Segment */
/** @typedef {{ t: number, lane: number, kind: string, text: string, source?: string, new_leader?: string }} Mark */
/** @typedef {[name: string, from: number, to: number]} Step of a swap */
/** @typedef {{ lane: number, from: number, to: number, kind: string, words?: string }} Away */
/** @typedef {{ rule: string, why: string, ops: number[] }} Violation `ops`: the appends that show it */

/**
 * @typedef {object} Experiment
 * @property {string} title
 * @property {string} [origin]
 * @property {number} end
 * @property {Lane[]} lanes
 * @property {string[]} classes of messages
 * @property {string[]} names of messages
 * @property {Sent[]} messages in the order of their sending
 * @property {Append[]} ops
 * @property {Segment[]} segments
 * @property {Mark[]} marks
 * @property {{ segment: number, steps: Step[] }[]} changes
 * @property {[lane: number, from: number, to: number, kind: string][]} leads who acknowledged appends
 * @property {Away[]} away
 * @property {[length: number, from: number, to: number][]} gaps the longest first
 * @property {number} acked
 * @property {Violation} [violation]
 */

/** @type {Experiment} */
const run = JSON.parse(byId('run').textContent || 'null');
const messages = run.messages;
const longestWay = messages.reduce((most, [sent, arrived]) => Math.max(most, arrived - sent), 0);

/** Colour, opacity and width of the lines of each class, by its name. */
const classLooks = new Map(Object.entries({
  data: { tone: '--soft', opacity: 0.5, wide: 1 },
  seal: { tone: '--bad', opacity: 0.95, wide: 1.8 },
  chain: { tone: '--ink', opacity: 0.9, wide: 1.4 },
  election: { tone: '--other1', opacity: 0.9, wide: 1.4 },
}));
const otherLook = { tone: '--faint', opacity: 0.5, wide: 0.7 };

/** @param {number} what class */
function lookOf(what) {
  return classLooks.get(run.classes[what]) ?? otherLook;
}

const dataClass = run.classes.indexOf('data');
const lookupClass = run.classes.indexOf('lookup');
/** Which classes are drawn: lookups are many, and say little. */
const shown = run.classes.map((_, i) => i !== lookupClass);

/**
 * @param {number} time
 * @returns {string}
 */
function clock(time) {
  return time >= 1e6 ? `${(time / 1e6).toFixed(3)} s` : `${(time / 1e3).toFixed(1)} ms`;
}
