// SPDX-License-Identifier: Apache-2.0
// Repeats a check before, during and after a fault. ../../README.md has the rules, under "Behind HAProxy".
import { once } from "node:events";
import { errors, fail, pause, report } from "./common.js";

const RECOVERY_MS = 20000;
const STABLE_MS = 2000;

/** Asks the runner for the fault. Resolves when the fault is over. */
export const fault = () => {
  console.log("READY");
  return once(process.stdin.resume(), "end");
};

const passes = async (check) => {
  try {
    await check();
    return true;
  } catch (error) {
    report(error);
    await pause(100);
    return false;
  }
};

const require = async (check, rounds, when) => {
  for (let i = 0; i < rounds; i++) if (!(await passes(check))) fail(`${when}: ${errors.at(-1).message}`);
};

export const throughFault = async (check, rounds) => {
  await require(check, rounds, "before the fault");
  let ended;
  fault().then(() => (ended = Date.now()));
  while (!ended) await passes(check);
  for (let failed = Date.now(); Date.now() < failed + STABLE_MS; ) {
    if (!(await passes(check))) failed = Date.now();
    if (failed > ended + RECOVERY_MS) fail(`no recovery: ${errors.at(-1).message}`);
  }
  await require(check, rounds, "after the fault");
};
