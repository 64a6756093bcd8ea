# SPDX-License-Identifier: Apache-2.0
"""TCP proxies in front of the nodes' peer ports, to partition the network.

A partition holds bytes back and delivers them after healing, as TCP does."""
import asyncio
import contextlib
import threading

from socket_owner import has_socket, inode_of

CHUNK = 1 << 16
THIN_BYTES_PER_S = 30_000


class Network:
    """`nodes`: the cluster's nodes by number. More may be added later."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.blocked = frozenset()  # (sender, receiver)
        self.thin = None  # the node whose connections have little bandwidth
        self.held = 0  # how often a partition has held bytes back
        self.servers = []
        self.tasks = set()  # the event loop has only weak references
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def forward(self, number, listen_port):
        """Forwards the advertised peer port of a node to the port on which it really listens."""
        def accept(reader, writer):
            task = self.loop.create_task(self._serve(number, listen_port, reader, writer))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)
        server = asyncio.start_server(accept, "127.0.0.1", self.nodes[number].peer_port)
        self.servers.append(self._run(server))

    def partition(self, side, one_way=False):
        """Separates these nodes from all others. `one_way`: they still receive."""
        outgoing = {(inside, outside) for inside in side for outside in self.nodes if outside not in side}
        self.blocked = frozenset(outgoing if one_way else outgoing | {(b, a) for a, b in outgoing})

    def heal(self):
        self.blocked = frozenset()

    def close(self):
        self._run(self._close())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def _run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    async def _close(self):
        for server in self.servers:
            server.close()
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)

    async def _serve(self, callee, port, near_reader, near_writer):
        with contextlib.suppress(OSError, EOFError), contextlib.closing(near_writer):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
            with contextlib.closing(far_writer):
                if not (challenge := await far_reader.read(CHUNK)):  # the listener speaks first
                    return
                near_writer.write(challenge)
                caller = self._caller_of(near_writer)
                await asyncio.gather(self._copy(near_reader, far_writer, (caller, callee)),
                                     self._copy(far_reader, near_writer, (callee, caller)))

    def _caller_of(self, connection):
        """TLS hides the dialler's id, so this looks for the process that has the other end."""
        inode = inode_of(connection.get_extra_info("peername"), connection.get_extra_info("sockname"))
        for number, node in list(self.nodes.items()):
            if (process := node.process) and has_socket(process.pid, inode):
                return number
        raise ConnectionError("the dialler has gone")

    async def _copy(self, reader, writer, direction):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while True:
                data = await reader.read(CHUNK)
                self.held += direction in self.blocked
                while direction in self.blocked:
                    await asyncio.sleep(0.02)
                if not data:
                    return
                if self.thin in direction:
                    await asyncio.sleep(len(data) / THIN_BYTES_PER_S)
                writer.write(data)
                await writer.drain()
