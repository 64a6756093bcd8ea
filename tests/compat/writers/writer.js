// SPDX-License-Identifier: Apache-2.0
// The writer for ../growing.py, which says what it prints.
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "ioredis";

const [port, ...keys] = process.argv.slice(2);
const client = new Cluster([{ host: "127.0.0.1", port: Number(port) }]);
client.on("error", () => {});
for (let number = 0; ; number++) {
  const began = Date.now();
  const key = keys[number % keys.length];
  const outcome = await client.rpush(key, number).then(() => "ok", () => "error");
  console.log(`${number} ${began} ${Date.now()} ${outcome}`);
  await sleep(2);
}
