// SPDX-License-Identifier: Apache-2.0
// The patterns of docs/develop/ that use XCAPTURE and conditional EXEC. ../README.md has the checks.
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import Redis from "ioredis";

const [writer, watcher, worker] = [1, 2, 3].map(() => new Redis(Number(process.argv[3])).on("error", () => {}));
const mirror = new Map();
const expired = new Map();
let errors = 0;
let faultIsOver = false;
process.stdin.on("end", () => (faultIsOver = true)).resume();

async function retry(send) {
  for (;; errors++, await pause(20)) {
    try {
      return await send();
    } catch {}
  }
}

// In upper case, the library does not take these for the ends of its own transactions.
async function transaction(conditions, ...commands) {
  const pipeline = writer.pipeline();
  for (const command of [["MULTI"], ...commands, ["EXEC", ...conditions]]) pipeline.call(...command);
  const results = await pipeline.exec();
  for (const [error] of results) if (error) throw error;
  return results.at(-1)[1];
}

async function write(i) {
  const commands = [["SET", `token:${i}`, 1], ["INCR", "count"], ["SET", `order:${i}`, i, "PX", 20]];
  for (const _ of [1, 2]) await retry(() => transaction(["NX", `token:${i}`], ...commands));
  for (const owner of ["holder", "stale"]) {
    const reply = await retry(() => transaction(["IFEQ", "lock", owner], ["SET", `config:${i % 10}`, owner + i]));
    assert.equal(reply !== null, owner === "holder");
  }
}

async function watch(position) {
  const reply = await retry(() => watcher.xread("BLOCK", 1, "STREAMS", "changes", position));
  for (const [id, fields] of reply?.[0][1] ?? []) {
    assert.equal(Number(id.split("-")[1]), Number(position.split("-")[1]) + 1);
    mirror.set(fields[3], fields[5]);
    position = id;
  }
  return position;
}

async function work() {
  const read = (start) => retry(() => worker.xreadgroup("GROUP", "g", "c", "BLOCK", 1, "STREAMS", "timeouts", start));
  await read(">");
  for (const [id, fields] of (await read("0"))[0][1]) {
    assert.equal(fields[3], `order:${fields[5]}`);
    assert.equal(expired.get(fields[3]) ?? id, id);
    expired.set(fields[3], id);
    await retry(() => worker.xack("timeouts", "g", id));
  }
}

let position = await watcher.call("XCAPTURE", "changes", "PREFIX", "config:", "VALUES");
await worker.call("XCAPTURE", "timeouts", "PREFIX", "order:", "EVENTS", "x", "VALUES");
await worker.xgroup("CREATE", "timeouts", "g", "$");
await writer.set("lock", "holder");
console.log("READY");
let count = 0;
while (count <= 200 || !faultIsOver) {
  await write(count++);
  position = await watch(position);
  await work();
}
while (expired.size < count) await work();
assert.equal(await retry(() => writer.get("count")), String(count));
for (let i = count - 10; i < count; i++) assert.equal(mirror.get(`config:${i % 10}`), `holder${i}`);
console.log(`DONE rounds=${count} errors=${errors}`);
process.exit(0);
