// Exactly-once appends and a resuming follower over 'vlog serve', for Node 18 or a browser.

/**
 * Sends a request for a path below the log's URL, as in
 * (path, init) => fetch(url + path, {...init, headers: {Authorization: `Bearer ${token}`}})
 * @typedef {(path: string, init?: RequestInit) => Promise<Response>} Send
 */

const MOST_ATTEMPTS = 120;
const pause = () => new Promise((resolve) => setTimeout(resolve, 500));

/** @param {string} text As it is stored: UTF-8 has no lone surrogates. */
const stored = (text) => text.replace(/\p{Surrogate}/gu, "\ufffd");

/**
 * Repeats a request until it has a final answer. Never use it for an append without `at`.
 * @template T
 * @param {Send} send
 * @param {string} path
 * @param {RequestInit} init
 * @param {(response: Response) => Promise<T>} read
 * @returns {Promise<T>} What was read from a success or a conflict.
 */
async function repeat(send, path, init, read) {
  for (let attempt = 1; ; attempt++, await pause()) {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), 60000);
    let final = attempt === MOST_ATTEMPTS;
    try {
      const response = await send(path, {...init, signal: late.signal});
      if (response.ok || response.status === 409) return await read(response);
      final ||= response.status < 502;
      throw new Error(await response.text());
    } catch (error) {
      const cancelled = error instanceof DOMException && !late.signal.aborted;
      if (final || cancelled) throw error;
    } finally {
      clearTimeout(timer);
    }
  }
}

/** @type {(send: Send, path: string, init?: RequestInit) => Promise<any>} */
const ask = (send, path, init = {}) => repeat(send, path, init, (response) => response.json());

/**
 * @param {Send} send
 * @param {string} text Differs from all other records, for example by a request ID.
 * @returns {Promise<number>} The record's LSN. After an exception, the outcome is unknown.
 */
export async function appendOnce(send, text) {
  for (;;) {
    const {tail, position} = await ask(send, "/tail");
    const answer = await ask(send, `/records?at=${position}`, {method: "POST", body: text});
    if (answer.status !== 409) return answer.lsn;
    // The position is taken, perhaps by an earlier attempt of this request.
    const record = await ask(send, `/records?from=${position}&to=${tail + 1}`);
    if (record.gap) throw new Error("the position was trimmed, so the outcome is unknown");
    if (record.text === stored(text)) return tail;
  }
}

/**
 * Yields the fields of each complete event, until the connection ends or misses three heartbeats.
 * @param {ReadableStream<Uint8Array>} body
 * @returns {AsyncGenerator<Record<string, string>>}
 */
async function* events(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = ""; ;) {
      const silence = setTimeout(() => reader.cancel().catch(() => null), 15000);
      const piece = await reader.read().catch(() => null);
      clearTimeout(silence);
      if (!piece || piece.done) return;
      const complete = (rest + piece.value).split("\n\n");
      rest = complete.pop() ?? "";
      for (const event of complete) {
        yield Object.fromEntries([...event.matchAll(/^(\w+): (.*)$/gm)].map((field) => field.slice(1)));
      }
    }
  } finally {
    await reader.cancel().catch(() => null);
  }
}

/**
 * Yields each record or gap with the position after it, and reconnects after a failure.
 * @param {Send} send
 * @param {string} position A position, an LSN or "tail".
 * @returns {AsyncGenerator<{record: any, position: string}>}
 */
export async function* follow(send, position) {
  for (;; await pause()) {
    const body = await repeat(send, `/events?from=${position}`, {}, async (response) => response.body);
    for await (const {id, event, data} of body ? events(body) : []) {
      position = id ?? position;
      if (data && !event) yield {record: JSON.parse(data), position};
    }
  }
}
