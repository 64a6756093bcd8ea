# SPDX-License-Identifier: Apache-2.0
"""Greedy clients that send their next pipeline as soon as the previous one is answered."""
import selectors
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass

from neighbours.connection import Connection
from neighbours.loads import Kind, Load, prepare
from neighbours.targets import Address

WARM_UP_S = 0.5
PATIENCE_S = 60


@dataclass
class ClosedLoop:
    selector: selectors.BaseSelector
    connections: list[Connection]
    requests: bytes
    pipeline: int

    def run(self, seconds: float) -> float:
        """Returns replies a second. Replies come in bursts, so the run lasts until all have arrived."""
        began = time.perf_counter()
        answered = 0
        missing = dict.fromkeys(range(len(self.connections)), self.pipeline)
        for connection in self.connections:
            connection.send(self.requests)
        while missing:
            ready = self.selector.select(PATIENCE_S)
            if not ready:
                raise TimeoutError(f"the greedy clients have got no reply for {PATIENCE_S} s")
            for key, events in ready:
                connection = self.connections[key.data]
                lines = connection.receive(events)
                if (error := (b"\n" + lines).find(b"\n-")) >= 0:
                    raise RuntimeError(f"a greedy client has got {lines[error:].splitlines()[0]!r}")
                missing[key.data] -= lines.count(b"\n")
                if missing[key.data] > 0:
                    continue
                answered += self.pipeline
                if time.perf_counter() - began < seconds:
                    missing[key.data] = self.pipeline
                    connection.send(self.requests)
                else:
                    del missing[key.data]
        return answered / (time.perf_counter() - began)


@contextmanager
def warmed_up(address: Address, load: Load, elements_per_ms: dict[Kind, int]) -> Iterator[ClosedLoop]:
    """Yields connected clients whose commands the server has seen, so that it can know their cost."""
    requests = prepare(address, load, elements_per_ms)
    with selectors.DefaultSelector() as selector, ExitStack() as stack:
        connections = [stack.enter_context(closing(Connection(address, selector, number)))
                       for number in range(load.clients)]
        clients = ClosedLoop(selector, connections, requests, load.pipeline)
        clients.run(WARM_UP_S)
        yield clients
