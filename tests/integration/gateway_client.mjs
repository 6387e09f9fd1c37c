// Runs the manual's client for gateway_faults_test.py: node gateway_client.mjs append|follow URL...
import {createInterface} from "node:readline";
import {appendOnce, follow} from "../../docs/examples/http/client.mjs";

const [mode, ...urls] = process.argv.slice(2);
let requests = 0;

async function send(path, init) {
  const response = await fetch(urls[++requests % urls.length] + path, init);
  if (init?.method === "POST" && response.ok && requests % 5 === 0) {
    await response.text();
    throw new Error("the acknowledgement is lost");
  }
  return response;
}

if (mode === "append") {
  for await (const text of createInterface({input: process.stdin})) console.log(await appendOnce(send, text));
} else {
  for await (const {record} of follow(send, "0")) {
    console.log(JSON.stringify(record));
    if (record.text === "end") break;
  }
}
