# SPDX-License-Identifier: Apache-2.0
"""Simulated eviction policies, as references for the servers. A capacity is a number of keys."""
from collections import OrderedDict, deque


class Lru:
    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self.keys: OrderedDict[int, None] = OrderedDict()

    def request(self, key: int) -> bool:
        """Returns whether it was a hit."""
        if key in self.keys:
            self.keys.move_to_end(key)
            return True
        if len(self.keys) == self.capacity:
            self.keys.popitem(last=False)
        self.keys[key] = None
        return False


class S3Fifo:
    """S3-FIFO (Yang et al., SOSP 2023), with the default parameters of its authors' simulator, libCacheSim."""

    MAIN_SHARE = 0.9  # of the capacity, for the main queue and for the ghost queue
    PROMOTION_HITS = 2
    MOST_HITS = 3

    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self.main_capacity = int(capacity * self.MAIN_SHARE)
        self.hits: dict[int, int] = {}  # of each key in the small or the main queue
        self.small: deque[int] = deque()
        self.main: deque[int] = deque()
        self.ghosts: OrderedDict[int, bool] = OrderedDict()

    def request(self, key: int) -> bool:
        """Returns whether it was a hit."""
        if key in self.hits:
            self.hits[key] = min(self.hits[key] + 1, self.MOST_HITS)
            return True
        queue = self.main if self.ghosts.pop(key, False) else self.small
        while len(self.hits) == self.capacity:
            if len(self.main) > self.main_capacity:
                self.evict_from_main()
            else:
                self.evict_from_small()
        queue.append(key)
        self.hits[key] = 0
        return False

    def evict_from_small(self) -> None:
        while self.small and self.hits[self.small[0]] >= self.PROMOTION_HITS:
            self.hits[self.small[0]] = 0
            self.main.append(self.small.popleft())
        if self.small:
            key = self.small.popleft()
            del self.hits[key]
            self.ghosts[key] = True
            if len(self.ghosts) > self.main_capacity:
                self.ghosts.popitem(last=False)

    def evict_from_main(self) -> None:
        while self.hits[self.main[0]]:
            self.hits[self.main[0]] -= 1
            self.main.rotate(-1)
        del self.hits[self.main.popleft()]


def miss_rate(cache: Lru | S3Fifo, warm_up: list[int], counted: list[int]) -> float:
    for key in warm_up:
        cache.request(key)
    return sum(not cache.request(key) for key in counted) / len(counted)
