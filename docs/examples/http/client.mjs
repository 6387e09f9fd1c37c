// Exactly-once appends and a resuming follower over 'vlog serve', for Node 18 or a browser.

/**
 * Sends a request for a path below the log's URL, as in
 * (path, init) => fetch(url + path, {...init, headers: {Authorization: `Bearer ${token}`}})
 * @typedef {(path: string, init?: RequestInit) => Promise<Response>} Send
 */

const pause = () => new Promise((resolve) => setTimeout(resolve, 500));

/**
 * Repeats a request until it has a final answer. Never use it for an append without `at`.
 * @param {Send} send
 * @param {string} path
 * @param {RequestInit} [init]
 * @returns {Promise<any>} The JSON body of a success or of a conflict.
 */
async function ask(send, path, init) {
  for (;; await pause()) {
    const response = await send(path, init).catch(() => null);
    const body = await response?.text().catch(() => null);
    if (!response || body == null || response.status >= 502) continue;
    if (response.ok || response.status === 409) return JSON.parse(body);
    throw new Error(body);
  }
}

/**
 * @param {Send} send
 * @param {string} text Differs from all other records, for example by a request ID.
 * @returns {Promise<number>} The record's LSN.
 */
export async function appendOnce(send, text) {
  for (;;) {
    const {tail, position} = await ask(send, "/tail");
    const answer = await ask(send, `/records?at=${position}`, {method: "POST", body: text});
    if (answer.status !== 409) return answer.lsn;
    // The position is taken, perhaps by an earlier attempt of this request.
    const record = await ask(send, `/records?from=${position}&to=${tail + 1}`);
    if (record.gap) throw new Error("the position was trimmed, so the outcome is unknown");
    if (record.text === text) return tail;
  }
}

/**
 * Yields the fields of each complete event, until the connection ends.
 * @param {ReadableStream<Uint8Array>} body
 * @returns {AsyncGenerator<Record<string, string>>}
 */
async function* events(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = ""; ;) {
      const piece = await reader.read().catch(() => null);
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
    const response = await send(`/events?from=${position}`).catch(() => null);
    if (!response?.body) continue;
    if (!response.ok && response.status < 502) throw new Error(await response.text());
    for await (const {id, event, data} of events(response.body)) {
      position = id ?? position;
      if (data && !event) yield {record: JSON.parse(data), position};
    }
  }
}
