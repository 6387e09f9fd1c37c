// What the console tells, and what the page remembers of it (docs/experiment/console.md).

/** @typedef {{ node: number, address: string, serves: boolean, leads: boolean, drained: boolean,
 *   state: string, problem: string, behind?: number, syncs?: number }} NodeState */
/** @typedef {{ number: number, text: string, command: string, lines: string[], over: boolean,
 *   error: string }} OrderState */
/** @typedef {[index: number, base: number, kind: string]} Segment */
/** @typedef {[ms: number, tail: number, segment: number]} Sample */
/** @typedef {{ log: string, now: number, tail: number, problem: string, next: number,
 *   version: number, sentence: { bad: string, rest: string }, nodes: NodeState[], kinds: string[],
 *   allow: string[], fresh: boolean, processes: Record<number, string>,
 *   orders: OrderState[], samples: Sample[], chain?: Segment[] }} Feed */

const keptMs = 10 * 60 * 1000;

/** @type {Sample[]} */
let samples = [];
/** @type {Segment[]} */
let chain = [];
let next = 0;
let version = 0;

/**
 * Asks for what is new and takes it in.
 * @returns {Promise<Feed>}
 */
async function askFeed() {
  const answer = await fetch(`/feed?after=${next}&chain=${version}`);
  if (!answer.ok) throw new Error(await answer.text());
  /** @type {Feed} */
  const feed = await answer.json();
  if (feed.next < next) samples = [];  // another console has taken the place of the one before
  samples.push(...feed.samples);
  samples = samples.filter(([ms]) => ms > feed.now - keptMs);
  next = feed.next;
  if (feed.chain) chain = feed.chain;
  version = feed.version;
  return feed;
}

/**
 * @param {number} segment
 * @returns {string} its kind
 */
function kindOf(segment) {
  return chain.find(([index]) => index === segment)?.[2] ?? '';
}

const mostBetweenMs = 3000;  // else nobody looked meanwhile

/**
 * The tail at some moment, between two samples.
 * @param {number} ms
 * @returns {number} NaN: nobody knows
 */
function tailAt(ms) {
  const after = samples.findIndex((sample) => sample[0] >= ms);
  if (after < 0) return NaN;
  const [later, high] = samples[after];
  if (later === ms) return high;
  if (after === 0) return NaN;
  const [earlier, low] = samples[after - 1];
  if (later - earlier > mostBetweenMs) return NaN;
  return low + (high - low) * (ms - earlier) / (later - earlier);
}

/**
 * @param {number} from ms
 * @param {number} to ms
 * @returns {number} records a second; NaN: nobody knows
 */
function rateBetween(from, to) {
  return (tailAt(to) - tailAt(from)) / (to - from) * 1000;
}
