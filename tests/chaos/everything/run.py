# SPDX-License-Identifier: Apache-2.0
"""One run: start everything, inject faults under load, heal, and check."""
import functools
import random
import threading
import time
import traceback
from pathlib import Path

from backups import Backups
from clients import open_sessions
from cluster_wide import ClusterWide
from deployment import NEW_MEMBERS, PATIENCE_S, TAGS
from final_state import at_leader, check_copies
from mover import Mover
from nemesis import Nemesis
from pipeline import exchange
from replica import Replica
from report import Report
from request import Outcome, Route
from workloads.blocking import Blocking
from workloads.expiry import SHORT_TTL_S, FieldExpiry, KeyExpiry
from workloads.order import Order
from workloads.permissions import Permissions
from workloads.pubsub import PubSub
from workloads.scripts import Scripts
from workloads.split_commands import SplitCommands
from workloads.strings import Strings
from workloads.transactions import Transactions

WORKLOADS = [Strings, Transactions, Scripts, Blocking, Order, KeyExpiry, FieldExpiry, Permissions, PubSub,
             SplitCommands]


class Run:
    def __init__(self, cluster, checker, seed):
        self.cluster = cluster
        self.checker = checker
        self.seed = seed
        self.folder = Path(cluster.folder)
        self.began = time.monotonic()
        self.report = Report()
        self.workloads = [workload() for workload in WORKLOADS]
        self.nemesis = Nemesis(self)
        self.requests = []
        self.threads = []
        self.stopping = threading.Event()

    def log(self, text):
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic():.3f} {text}", flush=True)

    def spawn(self, work):
        """Runs `work` in a thread. An exception there fails the run."""
        def guarded():
            try:
                work()
            except Exception:
                self.report.add(traceback.format_exc())
        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        self.threads.append(thread)
        return thread

    def execute(self, seconds):
        self.start_nodes()
        backups = Backups(self)
        with Replica(self) as replica:
            try:
                load = self.start_load(replica, backups)
                self.inject_faults(seconds)
                self.await_progress(backups)
            finally:
                self.stopping.set()
            for thread in load:
                thread.join()
            self.log("healed")
            self.count_coverage()
            time.sleep(SHORT_TTL_S)  # no key may expire while the copies are compared
            final_reads = {workload: self.read_finally(workload) for workload in self.workloads}
            check_copies(self, replica, backups)
        self.log("checking the histories")
        for workload, reads in final_reads.items():
            workload.check(self.requests_of(workload) + reads, self)
        for what in self.missing_progress(backups):
            self.report.add(f"{PATIENCE_S} s after the last fault: {what}")

    def start_nodes(self):
        self.cluster.start_all()
        for number in NEW_MEMBERS:
            self.cluster.add_learner(number)
        for tag in TAGS:
            self.cluster.leaders[tag] = self.cluster.wait_for(tag)

    def stop_nodes(self):
        self.check_alive()
        self.cluster.kill_all()
        for thread in self.threads:
            thread.join(PATIENCE_S)

    def check_alive(self):
        if dead := self.cluster.nodes.keys() - self.cluster.running():
            raise RuntimeError(f"nodes have exited by themselves: {dead}")

    def start_load(self, replica, backups):
        for workload in self.workloads:
            workload.start(self)
        clients = [functools.partial(open_sessions, self, route) for route in Route]
        wide = ClusterWide(self)
        return [self.spawn(work) for work in (*clients, wide.scan, wide.rotate, self.watch_leaders,
                                              replica.follow, backups.take_regularly, Mover(self).work)]

    def watch_leaders(self):
        generator = random.Random(f"{self.seed} leaders")
        while not self.stopping.wait(0.2):
            self.cluster.refresh(generator.choice(self.cluster.running()))

    def inject_faults(self, seconds):
        """Half of the faults come before the split. A slow machine gets more time to reach every kind."""
        for phase_ends in (self.nemesis.split, self.check_alive):
            deadline = time.monotonic() + seconds / 2
            while time.monotonic() < deadline:
                self.check_alive()
                self.nemesis.step()
            phase_ends()
        while any(what.startswith("fault") for what in self.report.missing()):
            self.nemesis.step()

    def missing_progress(self, backups):
        healed_at = self.nemesis.healed_at
        recent = [request for request in self.requests if request.sent > healed_at]
        missing = ["no backup of all shards has succeeded since the split"] if backups.overdue() else []
        for workload in self.workloads:
            missing += workload.missing_progress([r for r in recent if r.workload == workload.name])
        return missing

    def await_progress(self, backups):
        """Keeps the load running without faults. A slow machine only takes longer."""
        self.log("waiting for progress")
        deadline = time.monotonic() + PATIENCE_S
        while self.missing_progress(backups) and time.monotonic() < deadline:
            self.check_alive()
            time.sleep(0.1)

    def requests_of(self, workload):
        return [request for request in self.requests if request.workload == workload.name]

    def count_coverage(self):
        self.report.require(*(f"{w.name} via {route.value}" for w in self.workloads for route in Route),
                            *(f"success in {tag} after the split" for tag in TAGS),
                            "packets held by a partition")
        self.report.count("packets held by a partition", self.cluster.network.held)
        for request in self.requests:
            self.report.count(f"requests {request.outcome.value}")
            if request.done:
                self.report.count(f"{request.workload} via {request.route.value}")
                if request.sent > self.nemesis.split_at:
                    self.report.count(f"success in {request.tag} after the split")

    def read_finally(self, workload):
        reads = workload.final_reads(self.requests_of(workload))

        def send(client, batch):
            exchange(client, batch)
            for read in batch:
                if read.outcome is not Outcome.DONE:
                    raise read.reply
        for tag in TAGS:
            batch = [read for read in reads if f"{{{tag}}}" in read.commands[0][1]]
            at_leader(self.cluster, tag, lambda client, batch=batch: send(client, batch))
        return reads
