// SPDX-License-Identifier: Apache-2.0
// ../README.md says what every client does here.
import { readFileSync } from "node:fs";
import Redis from "ioredis";

const [mode, port] = [process.argv[2], Number(process.argv[3])];
const node = { host: "127.0.0.1", port };
const tls = process.argv[4] && { ca: readFileSync(process.argv[4]) };
const sentinel = { sentinels: [node], name: "mymaster", sentinelTLS: tls, enableTLSForSentinelMode: !!tls };
const connect = () => {
  const fresh =
    mode === "cluster"
      ? new Redis.Cluster([node], { redisOptions: { tls } })
      : new Redis({ ...(mode === "sentinel" ? sentinel : node), tls });
  fresh.on("error", () => {});
  return fresh;
};
const client = connect();
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

const check = (condition, what) => {
  if (!condition) {
    console.log("WRONG " + what);
    process.exit(1);
  }
};

check((await client.set("compat:k", "v\u0000\r\n")) === "OK", "set");
check((await client.get("compat:k")) === "v\u0000\r\n", "get");
await client.del("compat:n");
const pipeline = client.pipeline();
for (let i = 0; i < 100; i++) pipeline.incr("compat:n");
const replies = await pipeline.exec();
check(replies[99][1] === 100, "pipeline");

// Waits for a list while the leader is killed. Asks again after losing its connection.
let popped = false, heard = false;
const pop = async () => {
  const waiting = connect();
  while (!popped) {
    try {
      check((await waiting.blpop("compat:queue", 0))[1] === "job", "blpop");
      popped = true;
    } catch (error) {
      await pause(20);
    }
  }
};
pop();
const subscriber = connect();
subscriber.on("message", () => (heard = true));
await subscriber.subscribe("compat:news");
console.log("READY");

let sets = 0, errors = 0, stale = 0, acknowledged = 0;
const end = Date.now() + 6000;
for (let i = 1; Date.now() < end; i++) {
  try {
    await client.set("compat:seq", String(i));
    acknowledged = i;
    sets++;
    const read = Number(await client.get("compat:seq"));
    // When its leader is dead, the cluster client of this library asks any node that it knows, also
    // on connections that it has made READONLY: there a follower may answer with old data.
    if (mode === "cluster" && read < acknowledged) stale++;
    else check(read >= acknowledged, `read ${read} after ${acknowledged}`);
    // Both counters grow together, or neither does.
    const [[, first], [, second]] = await client.multi().incr("{compat}:a").incr("{compat}:b").exec();
    check(first === second, "transaction");
  } catch (error) {
    errors++;
    await pause(20);
  }
}
check(stale <= 3, `${stale} old reads`);
check(Number(await client.get("compat:seq")) >= acknowledged, "the last write");
await client.rpush("compat:queue", "job");
for (let i = 0; i < 50 && !popped; i++) await pause(100);
check(popped, "the client that waits for a list got nothing");
for (let i = 0; i < 50 && !heard; i++) {
  await client.publish("compat:news", "hello");
  await pause(100);
}
check(heard, "the subscriber heard nothing");
console.log(`DONE sets=${sets} errors=${errors}`);
process.exit(0);
