// SPDX-License-Identifier: Apache-2.0
// The writer for ioredis and node-redis. ../README.md describes its arguments and output.
import { setTimeout as sleep } from "node:timers/promises";

const [library, way, addresses, pauseMs, keyList, topic] = process.argv.slice(2);
const nodes = addresses.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});
const log = (error) => console.error(String(error));

async function ioredis() {
  const { Cluster, Redis } = await import("ioredis");
  const client = {
    cluster: () => new Cluster(nodes),
    sentinel: () => new Redis({ sentinels: nodes, name: "mymaster" }),
    standalone: () => new Redis(nodes[0]),
  }[way]();
  client.on("error", log);
  return {
    push: (key, value) => client.rpush(key, value),
    scan: async (match) => (await client.scanStream({ match, count: 100 }).toArray()).flat(),
    pop: async (key) => (await client.blpop(key, 1))?.[1],
    subscribe: (channel, heard) => client.on("message", (_, message) => heard(message)).subscribe(channel),
  };
}

async function nodeRedis(settings = {}) {
  const { createClient, createCluster, createSentinel } = await import("redis");
  const client = {
    cluster: () => createCluster({ rootNodes: nodes.map((socket) => ({ socket })), ...settings }),
    sentinel: () => createSentinel({ sentinelRootNodes: nodes, name: "mymaster" }),
    standalone: () => createClient({ socket: nodes[0] }),
  }[way]();
  client.on("error", log);
  await client.connect();
  return {
    push: (key, value) => client.rPush(key, value),
    pop: async (key) => (await client.blPop(key, 1))?.element,
    subscribe: (channel, heard) => client.subscribe(channel, heard),
  };
}

async function write(client, keys) {
  for (let number = 0; ; number++) {
    const began = Date.now();
    const outcome = await client
      .push(keys[number % keys.length], String(number))
      .then(() => "ok", (error) => `error ${JSON.stringify(String(error))}`);
    console.log(`write ${number} ${began} ${Date.now()} ${outcome}`);
    await sleep(Number(pauseMs));
  }
}

async function takeJobs(client) {
  for (;;) {
    try {
      const job = await client.pop(topic);
      if (job) console.log(`job ${job}`);
    } catch (error) {
      log(error);
      await sleep(100);
    }
  }
}

const connect = {
  ioredis,
  "node-redis": nodeRedis,
  "node-redis-tuned": () => nodeRedis({ topologyRefreshOnReconnectionAttemptStrategy: 1 }),
}[library];
const writer = await connect();
while (keyList.endsWith("*")) {
  await writer.scan(keyList).then((keys) => console.log(`scan ${keys.length} ${new Set(keys).size}`), log);
  await sleep(Number(pauseMs));
}
if (topic) {
  takeJobs(await connect());
  // Only ioredis needs a client of its own for subscriptions.
  const subscriber = library === "ioredis" ? await connect() : writer;
  await subscriber.subscribe(topic, (message) => console.log(`message ${message}`));
}
await write(writer, keyList.split(","));
