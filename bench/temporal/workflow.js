// Three empty steps, as local activities, which need no task queue.
const { step } = require("@temporalio/workflow").proxyLocalActivities({ startToCloseTimeout: "1m" });

exports.order = async (/** @type {number} */ number) =>
  (await step(number)) + (await step(number)) + (await step(number));
