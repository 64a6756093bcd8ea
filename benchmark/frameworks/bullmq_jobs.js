// SPDX-License-Identifier: Apache-2.0
// bullmq_jobs.js PORT: see ../frameworks.py.
import { createInterface } from "node:readline";
import { Queue, Worker } from "bullmq";

const PARALLEL = 4;
const connection = { host: "127.0.0.1", port: Number(process.argv[2]), maxRetriesPerRequest: null };
const queue = new Queue("jobs", { connection });
const worker = new Worker("jobs", async () => {}, { connection, concurrency: PARALLEL });
let completed;
worker.on("completed", () => completed());

for await (const line of createInterface({ input: process.stdin })) {
  let unsent = Number(line);
  let open = unsent;
  const done = new Promise((resolve) => (completed = () => --open === 0 && resolve()));
  const produce = async () => {
    while (unsent-- > 0) await queue.add("empty", {});
  };
  const began = performance.now();
  await Promise.all([done, ...Array.from({ length: PARALLEL }, produce)]);
  console.log((performance.now() - began) / 1000);
}
