// SPDX-License-Identifier: Apache-2.0
// Two workers do jobs of all kinds. The library promises that each job is completed once. The only
// exception is a stalled job: its worker could not renew its lock in time, so it is done again.
import { FlowProducer, Queue, Worker } from "bullmq";
import { address, fail, pause, repeat, report, succeed } from "./common.js";

const connection = { ...address, maxRetriesPerRequest: null };
const shared = { connection, prefix: process.env.KEY_PREFIX ?? "bull" };
const done = new Map(); // the number of a job, or the identity of a repeated one: how often
const identities = new Map(); // the number of a job: its identity
const stalled = new Set(); // identities

const work = async (job) => {
  await pause(Math.random() * 5);
  const key = job.data.n ?? job.id;
  if (job.name === "fails once" && job.attemptsMade === 0) throw new Error("as planned");
  if (job.name === "parent" && !(done.has(`${key}.1`) && done.has(`${key}.2`)))
    fail(`job ${key} was done before its children`);
  identities.set(key, job.id);
  done.set(key, (done.get(key) ?? 0) + 1);
};

const queue = new Queue("compat", shared);
const flows = new FlowProducer(shared);
const options = { ...shared, concurrency: 10, lockDuration: 3000, stalledInterval: 1000 };
const busy = []; // when each worker began its last job
const start = (i) => (job) => {
  busy[i] = Date.now();
  return work(job);
};
const workers = [0, 1].map((i) => new Worker("compat", start(i), options));
for (const part of [queue, flows, ...workers]) part.on("error", report);
for (const worker of workers) worker.on("stalled", (id) => stalled.add(id));

const kinds = [
  (n) => queue.add("plain", { n }),
  (n) => queue.add("delayed", { n }, { delay: 300 }),
  (n) => queue.add("urgent", { n }, { priority: 1 + (n % 3) }),
  (n) => queue.add("fails once", { n }, { attempts: 3, backoff: 100 }),
  (n) => {
    const child = (i) => ({ name: "child", queueName: "compat", data: { n: `${n}.${i}` } });
    const parent = { name: "parent", queueName: "compat", data: { n } };
    return flows.add({ ...parent, children: [child(1), child(2)] });
  },
];

let last = 0;
const accepted = [];
const add = async () => {
  const n = ++last;
  await kinds[n % kinds.length](n);
  accepted.push(n);
  await pause(2);
};

await queue.upsertJobScheduler("clock", { every: 200 }, { name: "tick" });
await repeat(add, add, add);
if (workers.some((_, i) => !(busy[i] > Date.now() - 2000))) fail("a worker hangs");
await queue.removeJobScheduler("clock");

const open = async () => {
  const states = ["active", "delayed", "prioritized", "waiting", "waiting-children"];
  return Object.values(await queue.getJobCounts(...states)).reduce((sum, count) => sum + count);
};
for (let i = 0; i < 200 && (await open()) > 0; i++) await pause(100);
if ((await open()) > 0) fail(`${await open()} jobs are never done`);

const lost = accepted.filter((n) => !done.has(n));
if (lost.length > 0) fail(`${lost.length} jobs are lost, one is ${lost[0]}`);
for (const [n, times] of done)
  if (times > 1 && !stalled.has(identities.get(n))) fail(`job ${n} was done ${times} times`);
const ticks = [...done.keys()].filter((key) => String(key).startsWith("repeat:")).length;
if (ticks < 20) fail(`only ${ticks} repeated jobs`);
if ((await queue.getFailedCount()) > 0) fail("jobs failed");
succeed(`jobs=${done.size} stalled=${stalled.size}`);
