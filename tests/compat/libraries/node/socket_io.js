// SPDX-License-Identifier: Apache-2.0
// Three Socket.IO servers have two sockets each, and every server must see all of them. The Redis
// adapter learns from PUBSUB NUMSUB how many servers will answer a request.
import { once } from "node:events";
import { createServer } from "node:http";
import { createAdapter } from "@socket.io/redis-adapter";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { connect, pause, succeed } from "./common.js";
import { throughFault } from "./rounds.js";

const TIMEOUT_MS = 5000; // the adapter's default for its own requests
const names = ["a", "b", "c"];
const servers = new Map();
const socketIds = [];

for (const name of names) {
  const [publisher, subscriber] = [connect(), connect()];
  await Promise.all([publisher, subscriber].map((client) => once(client, "ready")));
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const server = new Server(http, { adapter: createAdapter(publisher, subscriber) });
  servers.set(name, server.on("name", (answer) => answer(name)));
  await subscriber.ping(); // its reply follows those to the adapter's subscriptions
  for (let i = 0; i < 2; i++) {
    const socket = io(`http://127.0.0.1:${http.address().port}`, { forceNew: true, transports: ["websocket"] });
    socket.on("id", (answer) => answer(socket.id));
    await once(socket, "connect");
    socketIds.push(socket.id);
  }
}

let requests = 0;
const expect = (call, answers, expected) => {
  if ([...answers].sort().join() !== [...expected].sort().join())
    throw new Error(`${call} has ${answers.length} answers of ${expected.length}: ${answers}`);
  requests++;
};

const askAll = async () => {
  for (const [name, server] of servers) {
    expect("fetchSockets", (await server.fetchSockets()).map((socket) => socket.id), socketIds);
    const others = names.filter((other) => other !== name);
    expect("serverSideEmitWithAck", await server.serverSideEmitWithAck("name"), others);
    expect("emitWithAck", await server.timeout(TIMEOUT_MS).emitWithAck("id"), socketIds);
  }
  await pause(10);
};

await throughFault(askAll, 30);
succeed(`requests=${requests}`);
