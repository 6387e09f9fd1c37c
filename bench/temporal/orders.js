// A Temporal worker and client for bench/flows. For each input line "RUNS AT_ONCE" it executes the
// runs and prints their latencies in seconds.
const { createInterface } = require("node:readline");
const { Client, Connection } = require("@temporalio/client");
const { DefaultLogger, NativeConnection, Runtime, Worker } = require("@temporalio/worker");

/** @param {string} address */
async function main(address) {
  if (!address.startsWith("127.0.0.1:")) throw new Error(`${address} is not a loopback address`);
  Runtime.install({ logger: new DefaultLogger("ERROR") });
  const worker = await Worker.create({
    connection: await NativeConnection.connect({ address }),
    taskQueue: "orders",
    workflowsPath: `${__dirname}/workflow.js`,
    activities: { step: async (/** @type {number} */ number) => number },
  });
  worker.run();
  const client = new Client({ connection: await Connection.connect({ address }) });
  let next = 0;
  for await (const line of createInterface({ input: process.stdin })) {
    const [runs, atOnce] = line.split(" ").map(Number);
    const end = next + runs;
    /** @type {number[]} */
    const latencies = [];
    const place = async () => {
      while (next < end) {
        const number = next++;
        const began = performance.now();
        const options = { taskQueue: "orders", workflowId: String(number), args: [number] };
        const result = await client.workflow.execute("order", options);
        if (result !== 3 * number) throw new Error("a workflow has returned a wrong result");
        latencies.push((performance.now() - began) / 1000);
      }
    };
    await Promise.all(Array.from({ length: atOnce }, place));
    console.log(JSON.stringify(latencies));
  }
  process.exit(0);
}

main(process.argv[2]);
