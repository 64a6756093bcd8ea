// SPDX-License-Identifier: Apache-2.0
// drain() deletes 500,000 waiting jobs in one script, which still runs when the fault begins. A script
// that stops halfway leaves ids without jobs, and a worker then gets empty jobs.
import { Queue, Worker } from "bullmq";
import { address, connect, fail, pause, report, succeed } from "./common.js";
import { fault } from "./rounds.js";

const JOBS = 500000;
const BATCH = 1000;
const RETRYABLE = /^(INDOUBT|CLUSTERDOWN|TRYAGAIN|LOADING|BUSY) /;

const connection = { ...address, maxRetriesPerRequest: null };
const queues = [0, 1, 2].map(() => new Queue("large", { connection }).on("error", report));

let added = 0;
const fill = async (queue) => {
  while (added < JOBS)
    await queue.addBulk(Array.from({ length: BATCH }, () => ({ name: "old", data: { n: added++ } })));
};

const expectWaiting = async (expected) => {
  for (const queue of queues) {
    const waiting = await queue.getWaitingCount();
    if (waiting !== expected) fail(`${waiting} jobs wait instead of ${expected}`);
  }
};

/** Returns the duration in milliseconds. drain() is idempotent, so an unknown outcome allows a retry. */
const drain = async () => {
  for (const start = Date.now(); ; await pause(100)) {
    try {
      await queues[0].drain();
      return Date.now() - start;
    } catch (error) {
      if (!RETRYABLE.test(error.message)) fail(`drain: ${error.message}`);
      report(error);
    }
  }
};

await Promise.all(queues.map(fill));
await expectWaiting(JOBS);
const [, drainMs] = await Promise.all([fault(), drain()]);
await expectWaiting(0);
const left = await connect().keys("bull:large:[0-9]*");
if (left.length > 0) fail(`${left.length} jobs are not deleted`);

await queues[1].add("new", { n: JOBS });
const first = await new Promise((resolve) => {
  new Worker("large", async (job) => resolve(job), { connection }).on("error", report);
});
if (first.name !== "new" || first.data.n !== JOBS) fail(`a worker got job ${first.id}, named ${first.name}`);
succeed(`jobs=${JOBS} drain_ms=${drainMs}`);
