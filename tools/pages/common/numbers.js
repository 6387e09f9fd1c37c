// Numbers as pages count and write them. Pure: nothing here knows the document.

/**
 * Three significant digits and the unit that fits.
 * @param {number | null | undefined} value in milliseconds
 * @returns {string}
 */
function ms(value) {
  if (value === undefined || value === null || !Number.isFinite(value)) return '–';
  if (value >= 9995) return `${(value / 1000).toFixed(1)} s`;
  if (value >= 999.5) return `${(value / 1000).toFixed(2)} s`;
  if (value >= 99.95) return `${value.toFixed(0)} ms`;
  if (value >= 9.995) return `${value.toFixed(1)} ms`;
  if (value >= 0.9995) return `${value.toFixed(2)} ms`;
  return `${(value * 1000).toFixed(0)} µs`;
}

/**
 * A round time, for axes: "200 ms", "1.5 s".
 * @param {number} value in milliseconds
 * @returns {string}
 */
function roundMs(value) {
  if (value >= 1000) return `${Number((value / 1000).toPrecision(6))} s`;
  if (value >= 1 || value === 0) return `${Number(value.toPrecision(6))} ms`;
  return `${Number((value * 1000).toPrecision(6))} µs`;
}

/**
 * "1,234,567"
 * @param {number} value
 * @returns {string}
 */
function count(value) {
  return Math.round(value).toLocaleString('en-US');
}

/**
 * "1 swap", "2 swaps"
 * @param {number} value
 * @param {string} one
 * @param {string} [many]
 * @returns {string}
 */
function counted(value, one, many = `${one}s`) {
  return `${count(value)} ${value === 1 ? one : many}`;
}

/**
 * For an axis, where there is little room: "12 k".
 * @param {number} value
 * @returns {string}
 */
function shortCount(value) {
  if (value >= 1e6) return `${Number((value / 1e6).toPrecision(3))} M`;
  return value >= 1e4 ? `${Number((value / 1e3).toPrecision(3))} k` : count(value);
}

/**
 * Text of users as one line that cannot disturb what stands around it: characters that control, or
 * that turn the direction of writing, are shown as such.
 * @param {string} text
 * @param {number} [most] characters; what is longer is cut
 * @returns {string}
 */
function printable(text, most = Infinity) {
  const shown = text.replace(/[\u0000-\u001f\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufffe\uffff]/g,
    '\ufffd');
  const letters = Array.from(shown);
  return letters.length > most ? `${letters.slice(0, most - 1).join('')}…` : shown;
}

/**
 * The smallest value that at least this share of all reaches, as `vlog demo` counts too.
 * @param {number[]} sorted
 * @param {number} share
 * @returns {number} NaN of none
 */
function valueAt(sorted, share) {
  if (sorted.length === 0) return NaN;
  return sorted[Math.min(sorted.length, Math.max(1, Math.ceil(sorted.length * share))) - 1];
}

/**
 * @param {number[]} values in any order
 * @returns {number} NaN of none
 */
function median(values) {
  return valueAt([...values].sort((a, b) => a - b), 0.5);
}

/**
 * How often each bucket was met, in the order of the buckets; bucket b stands for 2^(b / octave)
 * microseconds.
 * @typedef {[bucket: number, count: number][]} Histogram
 */

/**
 * @param {number} bucket
 * @param {number} octave buckets
 * @returns {number} milliseconds
 */
function bucketMs(bucket, octave) {
  return 2 ** (bucket / octave) / 1000;
}

/**
 * @param {Histogram} histogram
 * @returns {number}
 */
function total(histogram) {
  return histogram.reduce((sum, [, times]) => sum + times, 0);
}

/**
 * @param {Histogram} histogram
 * @param {number} share
 * @returns {number | undefined} the bucket that this share of all reaches; undefined of none
 */
function bucketAt(histogram, share) {
  let left = Math.max(1, Math.ceil(total(histogram) * share));
  for (const [bucket, times] of histogram) {
    left -= times;
    if (left <= 0) return bucket;
  }
  return histogram.length === 0 ? undefined : histogram[histogram.length - 1][0];
}

/**
 * @param {Histogram[]} histograms
 * @returns {Histogram}
 */
function merged(histograms) {
  /** @type {Map<number, number>} */
  const sums = new Map();
  for (const histogram of histograms) {
    for (const [bucket, times] of histogram) sums.set(bucket, (sums.get(bucket) ?? 0) + times);
  }
  return [...sums].sort((a, b) => a[0] - b[0]);
}
