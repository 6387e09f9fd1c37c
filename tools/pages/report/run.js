// A run as `vlog report` passes it on (docs/reference/results.md): what must be there is there, and of the type
// that stands here.

/** @typedef {{ plan: number, prepare: number, seal: number, write_chain: number, first_append: number }} Parts */

/**
 * A swap, a fault, or the end of a fault.
 * @typedef {object} RunEvent
 * @property {string} kind 'swap', 'kill', 'pause', 'return', ...
 * @property {number} at_ms when it began, since the start of the run
 * @property {number} [due_ms]
 * @property {string} [what] the event in the scenario language; of a heal, the fault that ended
 * @property {unknown} [observed] it happened beside the plan, and `what` describes it
 * @property {unknown} [failover] of an observed segment: a failure caused it
 * @property {string} [type] 'fault', 'swap', 'failover', 'election' or 'other'
 * @property {string} [source] 'plan', 'console', 'cluster' or 'client'
 * @property {string} [new_leader]
 * @property {number} [call_ms] until it was done
 * @property {string} [from] of a swap: the kind of loglet before
 * @property {string} [to] of a swap: the kind after
 * @property {number} [node] that a fault befell, or that was elected
 * @property {number | null} [gap_ms] the pause; without one the writers had nothing to write
 * @property {number} [gap_at_ms] when the pause began
 * @property {number} [seal_at_ms]
 * @property {Parts} [parts_ms]
 * @property {[at_ms: number, latency_ms: number][]} [acks] single acknowledgements around it
 * @property {number} [acks_in_all] if only the slowest and the quickest are here
 * @property {string} [error] why it failed
 */

/** @typedef {{ kind: string, from_ms: number, to_ms: number, leader?: number, index?: number, base?: number, end?: number | null, why?: string }} Segment */

/**
 * A server of somebody else under the same load.
 * @typedef {object} Peer
 * @property {string} name
 * @property {string} [version]
 * @property {string} [terms] its settings, and what it has done when it acknowledges
 * @property {string} [error] why there are no figures
 * @property {number} [got_per_second]
 * @property {{ p50: number, p99: number, p999: number, max: number }} [latency_ms] not if it got less than it was asked
 */

/**
 * @typedef {object} Verdict
 * @property {number} acked
 * @property {number} [read]
 * @property {number} [lost]
 * @property {number} [twice]
 * @property {number} [reordered]
 * @property {number} [foreign]
 * @property {number} [failed]
 * @property {number} [unknown]
 * @property {number} [low_tails] tail checks that told less than was acknowledged
 * @property {number} [violations] that the checker found in the history of a plan
 */

/**
 * What a run was made with; everything may be missing, and there may be more.
 * @typedef {object} Origin
 * @property {string} [title]
 * @property {unknown} [command]
 * @property {unknown} [version]
 * @property {unknown} [machine]
 * @property {string} [scenario]
 * @property {{ [name: string]: unknown }} [setup]
 */

/**
 * @typedef {object} RunFields
 * @property {number} duration_ms
 * @property {Operation[]} [operations]
 * @property {Measured['marks']} [marks]
 * @property {string[]} [not_checked]
 * @property {number} tick_ms
 * @property {number[]} acked in each tick
 * @property {Verdict} verdict
 * @property {RunEvent[]} events
 * @property {Segment[]} [segments]
 * @property {unknown} [rate_reached] false: an open loop got less than it asked for
 * @property {number} [got_per_second]
 * @property {number[]} [generator_late_ms] at p50, p99 and at worst
 * @property {number} [latency_tick_ms]
 * @property {Histogram[]} [latency] in each of these ticks
 * @property {{ [kind: string]: Histogram }} [kinds]
 * @property {number} [buckets_per_octave]
 * @property {number} [longest_gap_ms] the longest write stall of the whole run
 * @property {number} [longest_gap_at_ms]
 * @property {{ text: string, met: unknown }[]} [expectations]
 * @property {string[]} [left_out] lines of the plan that only the simulator can run
 * @property {Peer[]} [beside]
 */
/** @typedef {RunFields & Origin} Run */
/** @typedef {{ events: RunEvent[] } & Origin} OlderRun */

/** @typedef {RunEvent & { number: number, from: string, to: string }} Swap */
/** @typedef {Swap & { gap_ms: number }} PausedSwap */

/**
 * @param {string} id
 * @returns {any} what is embedded there
 */
function embedded(id) {
  return JSON.parse(byId(id).textContent || 'null');
}

/**
 * @param {RunEvent} event
 * @returns {boolean} the plan or another program swapped the log
 */
function isSwap(event) {
  return event.kind === 'swap' || (event.kind === 'segment' && event.failover === false);
}

/**
 * @param {RunEvent[]} events
 * @returns {Swap[]} numbered from 1
 */
function swapsOf(events) {
  return events.filter(isSwap)
    .map((event, i) => ({ ...event, number: i + 1, from: event.from || '?', to: event.to || '?' }));
}

/**
 * @param {Swap} swap
 * @returns {swap is PausedSwap} it was done, and the writers had something to write
 */
function paused(swap) {
  return typeof swap.gap_ms === 'number' && swap.error === undefined;
}

/** @type {Run} */
const run = embedded('run');
/** @type {OlderRun | null} */
const older = embedded('older');

// Node 0 stands for one that is not known, and of a swap that failed the parts say nothing.
for (const segment of run.segments ?? []) if (!segment.leader) delete segment.leader;
for (const event of run.events) {
  if (!event.node) delete event.node;
  if (event.error !== undefined) delete event.parts_ms;
}

const swaps = swapsOf(run.events);
const failedSwaps = swaps.filter((swap) => swap.error !== undefined);
/** The longest pause first. */
const worstSwaps = swaps.filter(paused).sort((a, b) => b.gap_ms - a.gap_ms);
const failovers = run.events.filter((event) => event.failover === true && typeof event.gap_ms === 'number');
const endings = ['return', 'resume', 'heal', 'undrain'];
/** Those that failed never happened; the table has them. */
const faults = run.events.filter((event) => event.kind !== 'swap' && !endings.includes(event.kind)
  && event.error === undefined && !event.observed);
const worstFaults = [...faults].sort((a, b) => (b.gap_ms ?? 0) - (a.gap_ms ?? 0));
/** What the cluster did by itself, except swaps. */
const incidents = run.events.filter((event) => event.observed && (event.failover === true || ['election', 'exit'].includes(event.kind)));
const octave = run.buckets_per_octave ?? 8;

/** Something is known of them beside their pause. */
const detailedSwaps = worstSwaps.filter((swap) => swap.acks?.length || swap.parts_ms);
/** All swaps get a close look if there are up to twelve; of more, the worst eight. */
const closeSwaps = detailedSwaps.length <= 12 ? [...detailedSwaps].sort((a, b) => a.number - b.number)
  : detailedSwaps.slice(0, 8);

/**
 * @param {RunEvent} fault
 * @returns {string} "SIGKILL of node 1"
 */
function faultText(fault) {
  const node = fault.node === undefined ? '' : ` node ${fault.node}`;
  if (!node && fault.what) return `“${printable(fault.what, 60)}”`;
  if (fault.kind === 'kill') return node ? `SIGKILL of${node}` : 'SIGKILL';
  return fault.kind === 'pause' ? `pause of${node || ' a node'}` : printable(fault.kind, 40) + node;
}

/**
 * @param {RunEvent} event
 * @returns {string} its error; of a node's log in it, only the last line
 */
function errorText(event) {
  const [first = '', ...log] = (event.error ?? '').trim().split('\n');
  return printable(log.length === 0 ? first : `${first}; its log ends with: ${log.at(-1)}`, 500);
}

/**
 * @param {RunEvent} fault
 * @returns {number} when it was over, in milliseconds since the start
 */
function faultEnd(fault) {
  // A procedure lasts as long as its commands.
  if (fault.call_ms && fault.kind !== 'drain') return Math.min((fault.due_ms ?? fault.at_ms) + fault.call_ms, run.duration_ms);
  const over = run.events.find((event) => endings.includes(event.kind) && event.at_ms > fault.at_ms
    && event.node === fault.node && event.error === undefined
    && (event.kind !== 'heal' || event.what === fault.what));
  // A killed operator has no node and no end.
  const instant = fault.what && !fault.node && fault.kind.startsWith('kill');
  return over?.at_ms ?? (instant ? fault.at_ms : run.duration_ms);
}

/** @typedef {{ segment: Segment, from_ms: number, to_ms: number, leader?: number }} Tenure */

/**
 * The segments, cut where their leaders change. A node that is down or frozen leads nothing.
 * @returns {Tenure[]}
 */
function findTenures() {
  const changes = run.events.filter((event) => event.node !== undefined && (event.error === undefined || event.kind === 'exit'));
  let next = 0;
  return (run.segments ?? []).flatMap((segment) => {
    /** @type {Tenure[]} */
    const parts = [{ segment, from_ms: segment.from_ms, to_ms: segment.to_ms, leader: segment.leader }];
    /** @type {number | undefined} a frozen leader, which leads on if nobody has replaced it */
    let frozen;
    for (; next < changes.length && changes[next].at_ms < segment.to_ms; ++next) {
      const { kind, node, at_ms } = changes[next];
      const last = parts[parts.length - 1];
      const ends = node === last.leader && ['kill', 'pause', 'restart', 'wipe', 'exit'].includes(kind);
      if (at_ms < segment.from_ms || !(ends || kind === 'election' || (kind === 'resume' && node === frozen))) continue;
      frozen = kind === 'pause' ? node : undefined;
      last.to_ms = at_ms;
      parts.push({ segment, from_ms: at_ms, to_ms: segment.to_ms, leader: ends ? undefined : node });
    }
    return parts;
  });
}
const tenures = findTenures();

/** Latencies of a run that did not get its rate grow with its length and say nothing. */
const missedRate = run.rate_reached === false;
const hasLatency = !missedRate && (run.latency ?? []).some((histogram) => histogram.length > 0);
