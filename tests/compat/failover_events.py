# SPDX-License-Identifier: Apache-2.0
"""The faults that failover.py injects. Each event begins with node 1 as the leader, and undoes its fault."""
import contextlib
import time

OUTAGE_S = 15
RESTART_S = 2
TRANSFERS = 10  # a library doubles a write only if one is in flight, so one transfer proves little


@contextlib.contextmanager
def outage(system):
    system.failed = 1
    yield
    system.failed = None


def kill(system):
    with outage(system):
        system.kill(1)
        time.sleep(OUTAGE_S)
        system.start(1)


def restart(system):
    for number in system.replicas:
        system.terminate(number)
        time.sleep(RESTART_S)
        system.start(number)
        system.wait_until_healthy()
        time.sleep(RESTART_S)


def stop(system):
    with outage(system):
        system.pause(1)
        time.sleep(OUTAGE_S)
        system.resume(1)


def partition(system):
    with outage(system):
        system.partition(1)
        time.sleep(OUTAGE_S)
        system.heal()


def transfer(system):
    for _ in range(TRANSFERS):
        leader = system.wait_until_healthy()
        system.transfer(leader % len(system.replicas) + 1)
        time.sleep(1)


EVENTS = {event.__name__: event for event in (kill, restart, stop, partition, transfer)}
