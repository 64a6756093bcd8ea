// SPDX-License-Identifier: Apache-2.0
// Users and passwords through ioredis. ../README.md says what is checked.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import Redis from "ioredis";

const node = { host: "127.0.0.1", port: Number(process.argv[3]) };
const connect = (login) => new Redis({ ...node, ...login }).on("error", () => {});
const expectRefusal = async (login, text) => {
  const client = connect(login);
  const [error] = await once(client, "error");
  client.disconnect();
  assert.match(error.message, text);
};

// The library knows the reply to a needless password by its text, and only warns.
const warnings = [];
console.warn = (text) => warnings.push(text);
const admin = connect({ password: "needless" });
assert.equal(await admin.acl("WHOAMI"), "default");
assert.match(warnings.join(), /does not require a password/);

const password = await admin.acl("GENPASS");
assert.match(password, /^[\da-f]{64}$/);
await admin.acl("SETUSER", "shop", "on", ">" + password, "~cart:*", "+@all", "-flushall");
assert.deepEqual(await admin.acl("USERS"), ["default", "shop"]);
assert.match((await admin.acl("LIST"))[1], /^user shop on .*~cart:\*/);
assert.ok((await admin.acl("CAT")).includes("dangerous"));

const shop = connect({ username: "shop", password });
const byUrl = new Redis(`redis://shop:${password}@${node.host}:${node.port}`).on("error", () => {});
const byCommand = connect();
await byCommand.auth("shop", password);
for (const client of [shop, byUrl, byCommand]) {
  assert.equal(await client.acl("WHOAMI"), "shop");
  await assert.rejects(client.flushall(), /NOPERM/);
}
await expectRefusal({ username: "shop" }, /^WRONGPASS/);
await expectRefusal({ username: "shop", password: "guess" }, /^WRONGPASS/);

await admin.acl("SETUSER", "default", ">secret");
admin.options.password = "secret"; // for a reconnect
await expectRefusal({}, /^NOAUTH/);
await expectRefusal({ password: "guess" }, /^WRONGPASS/);
assert.equal(await connect({ password: "secret" }).acl("WHOAMI"), "default");
console.log("READY");

let sets = 0;
let errors = 0;
for (const end = Date.now() + 4000; Date.now() < end; await pause(1)) {
  await shop.set("cart:1", sets).then(() => sets++, () => errors++);
  await assert.rejects(shop.set("price:1", 0), /NOPERM/);
}

// The library logs in again on a new connection.
shop.disconnect(true);
await once(shop, "ready");
assert.equal(await shop.acl("WHOAMI"), "shop");
assert.equal(await admin.acl("DELUSER", "shop"), 1);
await expectRefusal({ username: "shop", password }, /^WRONGPASS/);
console.log(`DONE sets=${sets} errors=${errors}`);
process.exit(0);
