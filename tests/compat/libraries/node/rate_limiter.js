// SPDX-License-Identifier: Apache-2.0
// Each user may do 10 things and tries 20. Besides, all share 30 things a second.
import { RateLimiterRedis } from "rate-limiter-flexible";
import { connect, errors, fail, pause, repeat, report, succeed } from "./common.js";

// HAProxy can give two connections in a row to one node after it has lost another.
const clients = Array.from({ length: 4 }, () => connect());
const limiters = (options) =>
  clients.map((storeClient) => new RateLimiterRedis({ storeClient, ...options }));
const byUser = limiters({ keyPrefix: "user", points: 10, duration: 60 });
const shared = limiters({ keyPrefix: "shared", points: 30, duration: 1 });

/** Whether the limiter lets it through. It refuses with a result, and fails with an Error. */
const passes = async (limiter, key) => {
  try {
    await limiter.consume(key);
    return true;
  } catch (refusal) {
    if (refusal instanceof Error) report(refusal);
    return false;
  }
};

let users = 0, passed = 0;
const useUser = async () => {
  const before = errors.length;
  const user = `number ${++users}`;
  let count = 0;
  for (let i = 0; i < 20 / clients.length; i++) {
    const answers = await Promise.all(byUser.map((limiter) => passes(limiter, user)));
    count += answers.filter(Boolean).length;
    await pause(10);
  }
  if (count > 10 || (count < 10 && errors.length === before))
    fail(`${count} things of 10 passed for a user`);
};
const useShared = async () => {
  if (await passes(shared[passed % shared.length], "all")) passed++;
  await pause(2);
};

const start = Date.now();
await repeat(useShared, useShared, ...Array(10).fill(useUser));
// Each second begins with the first thing after the previous one.
const seconds = Math.floor((Date.now() - start) / 1000) + 1;
if (passed > 30 * seconds || passed < 30 * 4)
  fail(`${passed} things passed in ${seconds} seconds`);
succeed(`users=${users}`);
