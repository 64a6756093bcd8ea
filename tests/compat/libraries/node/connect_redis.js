// SPDX-License-Identifier: Apache-2.0
// Makes each call of connect-redis's session store with many sessions, and checks its effect with
// single-key reads. Prints "REFUSED call: error" for each call that gets an error reply.
import { isDeepStrictEqual as equal } from "node:util";
import { RedisStore } from "connect-redis";
import { createClient, ErrorReply } from "redis";
import { address, fail, report, succeed } from "./common.js";

const client = await createClient({ socket: address }).on("error", report).connect();
const store = new RedisStore({ client });
// More sessions than one SCAN returns.
const ids = Array.from({ length: 300 }, (_, n) => `visitor-${n}`).sort();
const sessions = ids.map((id) => ({ cookie: {}, user: id }));
const each = (call) => Promise.all(ids.map(call));
const fill = () => each((id, n) => store.set(id, sessions[n]));
const stored = async () => (await each((id) => store.get(id))).filter(Boolean);

const calls = {
  get: async () => equal(await stored(), sessions),
  touch: async () => {
    await each((id) => store.touch(id, { cookie: { expires: new Date(Date.now() + 100000) } }));
    return (await each((id) => client.ttl(store.prefix + id))).every((ttl) => ttl > 0 && ttl <= 100);
  },
  destroy: async () => {
    await Promise.all(ids.slice(10).map((id) => store.destroy(id)));
    return equal(await stored(), sessions.slice(0, 10));
  },
  ids: async () => equal((await store.ids()).sort(), ids),
  length: async () => (await store.length()) === ids.length,
  all: async () => {
    const all = await store.all();
    return equal(all.map(({ id }) => id).sort(), ids) && all.every(({ id, user }) => id === user);
  },
  clear: async () => {
    await store.clear();
    return (await stored()).length === 0;
  },
};

for (const [name, call] of Object.entries(calls)) {
  await fill();
  try {
    if (!(await call())) fail(`result of ${name}`);
  } catch (error) {
    if (!(error instanceof ErrorReply)) throw error;
    console.log(`REFUSED ${name}: ${error.message}`);
  }
}
await fill(); // the runner checks which shards have keys
succeed(`calls=${Object.keys(calls).length}`);
