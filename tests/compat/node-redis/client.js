// SPDX-License-Identifier: Apache-2.0
// ../README.md says what every client does here.
import { createClient, createCluster } from "redis";

const [mode, port] = [process.argv[2], Number(process.argv[3])];
const url = `redis://127.0.0.1:${port}`;
const connect = async () => {
  const fresh = mode === "cluster" ? createCluster({ rootNodes: [{ url }] }) : createClient({ url });
  fresh.on("error", () => {});
  await fresh.connect();
  return fresh;
};
let client = await connect();

const check = (condition, what) => {
  if (!condition) {
    console.log("WRONG " + what);
    process.exit(1);
  }
};

check((await client.set("compat:k", "v\u0000\r\n")) === "OK", "set");
check((await client.get("compat:k")) === "v\u0000\r\n", "get");
await client.del("compat:n");
// This library pipelines all commands of one tick.
const replies = await Promise.all(Array.from({ length: 100 }, () => client.incr("compat:n")));
check(replies[99] === 100, "pipeline");
await client.del("compat:filter");
check((await client.json.set("compat:doc", "$", { n: 1, tags: ["a"] })) === "OK", "JSON.SET");
check((await client.json.numIncrBy("compat:doc", "$.n", 1.5))[0] === 2.5, "JSON.NUMINCRBY");
await client.json.merge("compat:doc", "$", { tags: null, name: "é" });
check(JSON.stringify(await client.json.get("compat:doc")) === '{"n":2.5,"name":"é"}', "JSON.GET");
await client.bf.reserve("compat:filter", 0.01, 50);
check(String(await client.bf.mAdd("compat:filter", ["a", "a"])) === "true,false", "BF.MADD");
check((await client.bf.info("compat:filter")).capacity === 50, "BF.INFO");

const within = (promise, ms) =>
  Promise.race([promise, new Promise((_, reject) => setTimeout(() => reject(new Error("slow")), ms))]);

// Waits for a list while the leader is killed. Asks again after losing its connection.
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
let popped = false, heard = false;
const pop = async () => {
  while (!popped) {
    try {
      // A cluster client that is created during the election tries the dead leader without end.
      const waiting = await within(connect(), 2000);
      check((await waiting.blPop("compat:queue", 0)).element === "job", "blPop");
      popped = true;
    } catch (error) {
      await pause(20);
    }
  }
};
pop();
// A subscriber needs no leader: any node works.
const subscriber = createClient({ url });
subscriber.on("error", () => {});
await subscriber.connect();
await subscriber.subscribe("compat:news", () => (heard = true));
console.log("READY");

let sets = 0, errors = 0, acknowledged = 0;
const end = Date.now() + 6000;
for (let i = 1; Date.now() < end; i++) {
  try {
    await within(client.set("compat:seq", String(i)), 2000);
    acknowledged = i;
    sets++;
    const read = Number(await within(client.get("compat:seq"), 2000));
    check(read >= acknowledged, `read ${read} after ${acknowledged}`);
    // Both counters grow together, or neither does.
    const [first, second] = await within(client.multi().incr("{compat}:a").incr("{compat}:b").exec(), 2000);
    check(first === second, "transaction");
  } catch (error) {
    errors++;
    // The cluster client of this library waits for a dead node, and asks the others only when that
    // node answers.
    if (mode === "cluster" && error.message === "slow") client = await connect();
    await pause(20);
  }
}
check(Number(await within(client.get("compat:seq"), 2000)) >= acknowledged, "the last write");
await within(client.rPush("compat:queue", "job"), 2000);
for (let i = 0; i < 50 && !popped; i++) await pause(100);
check(popped, "the client that waits for a list got nothing");
const publisher = createClient({ url });
publisher.on("error", () => {});
await publisher.connect();
for (let i = 0; i < 50 && !heard; i++) {
  await publisher.publish("compat:news", "hello");
  await pause(100);
}
check(heard, "the subscriber heard nothing");
console.log(`DONE sets=${sets} errors=${errors}`);
process.exit(0);
