// SPDX-License-Identifier: Apache-2.0
// Redis OM: each round saves one more entity as a hash and as JSON, and compares searches with a plain scan.
import { isDeepStrictEqual } from "node:util";
import { createClient } from "redis4"; // Redis OM needs version 4 of node-redis.
import { Repository, Schema } from "redis-om";
import { address, fail, report, succeed } from "./common.js";
import { throughFault } from "./rounds.js";

const COLOURS = ["red", "green", "dark blue"];
const ANIMALS = ["foxes", "otters", "ravens", "badgers", "herons"];
const FIELDS = {
  number: { type: "number", sortable: true },
  colour: { type: "string" },
  labels: { type: "string[]" },
  text: { type: "text" },
  even: { type: "boolean" },
  place: { type: "point" },
};

const note = (number) => ({
  number,
  colour: COLOURS[number % 3],
  labels: ["all", `label-${number % 4}`],
  text: `Note ${number}: the ${ANIMALS[number % 5]} are running`,
  even: number % 2 === 0,
  place: { longitude: 8, latitude: 50 + (number % 10) / 10 }, // 11 km apart
});

let checks = 0;
const expect = (what, found, expected) => {
  if (!isDeepStrictEqual(found, expected)) fail(`${what}: found ${found}, expected ${expected}`);
  checks++;
};

const client = await createClient({ socket: address }).on("error", report).connect();

/** Returns a step that repeats a failed write, but never an acknowledged one. */
const series = async (dataStructure) => {
  const repository = new Repository(new Schema(dataStructure, FIELDS, { dataStructure }), client);
  await repository.createIndex();
  const saved = [];
  const compare = async (what, search, matches) => {
    const found = await search.sortAscending("number").return.all({ pageSize: 50 });
    const numbers = (notes) => notes.map((one) => one.number);
    expect(`${dataStructure} ${what}`, numbers(found), numbers(saved.filter(matches)));
  };
  return async () => {
    const last = note(saved.length);
    await repository.save(String(last.number), last);
    saved.push(last);
    const where = (field) => repository.search().where(field);
    const half = last.number / 2;
    expect(`${dataStructure} count`, await repository.search().return.count(), saved.length);
    await compare("tag and range", where("colour").equals(last.colour).and("number").gte(half),
      (one) => one.colour === last.colour && one.number >= half);
    await compare("list or boolean", where("labels").contains("label-1").or("even").true(),
      (one) => one.labels.includes("label-1") || one.even);
    await compare("stem and negation", where("text").matches("otter").and("colour").not.equals("red"),
      (one) => one.text.includes("otters") && one.colour !== "red");
    await compare("circle", where("place").inRadius((circle) => circle.origin(8, 50).radius(15).kilometers),
      (one) => one.number % 10 < 2);
  };
};

const steps = [await series("HASH"), await series("JSON")];
await throughFault(async () => {
  for (const step of steps) await step();
}, 12);
succeed(`checks=${checks}`);
