// SPDX-License-Identifier: Apache-2.0
//
// Real nodes in a world under control. Nodes reach each other through tests/chaos/proxy.h, and
// their disks and wall clocks go through the shim of tests/chaos/disk_shim.cc. The arena knows
// which processes were ended on purpose. Every other end is a finding.
//
// Used by one thread, except for clients that only ask for ports.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "tests/chaos/disk_control.h"
#include "tests/chaos/power_loss.h"
#include "tests/chaos/proxy.h"
#include "tests/e2e/test_cluster.h"

namespace kvorum::chaos {

class Arena {
 public:
  // An empty `server` means the one that was built with this program.
  Arena(int nodes, const std::string& server, uint64_t seed,
        const std::vector<std::string>& arguments = {});
  ~Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  [[nodiscard]] int size() const { return cluster_.size(); }
  e2e::TestCluster& cluster() { return cluster_; }
  Proxy& proxy() { return proxy_; }
  DiskControl& disk(int node) { return *disks_.at(node); }
  [[nodiscard]] std::string JournalOf(int node) const;
  [[nodiscard]] std::vector<int> Nodes() const;
  [[nodiscard]] std::vector<int> Running() const;
  [[nodiscard]] bool Stopped(int node) const { return stopped_.contains(node); }

  // ---- processes
  void Launch(int node);
  void LaunchAll();
  // Sends SIGKILL to all of them before it waits for any. Skips nodes that do not run.
  void Kill(const std::vector<int>& nodes);
  Undone LosePower(const std::vector<int>& nodes, const PowerLoss& how);
  void Stop(int node);
  void Continue(int node);
  // Sends SIGTERM and waits for the end. Returns what was wrong with it; empty: nothing.
  std::string Terminate(int node);

  // ---- members: a node is a seat (ports, disk, links). Its member may change.
  // Sends a command about members to the leader. "(lost)": there is no leader, or no answer.
  [[nodiscard]] std::string TellLeader(const std::vector<std::string>& argv) const;
  // Kills the process and replaces its disk by an empty one. From the next start on, the seat has a
  // new member, under an id that was never used.
  void Reseat(int node);
  // The node may refuse to start: if it dies before it has written down that it was added, it is a
  // member without a disk.
  void ExpectRefusal(int node, bool expected) { ExpectDiskFailure(node, expected); }

  // ---- links
  // Nothing passes between nodes of `a` and nodes of `b`, in either direction.
  void Cut(const std::vector<int>& a, const std::vector<int>& b);
  void CutOneWay(int from, int to);
  void HealLinks() { proxy_.SetAll({}); }

  // While `expected`, the node may end with a disk error. A process takes a while to exit, so the
  // one that is running when this is withdrawn stays excused until WaitUntilLevel has seen its disk
  // work. If it exits, it is restarted once.
  void ExpectDiskFailure(int node, bool expected);
  // Looks after processes that have ended. Returns the ends that no fault explains, for people.
  std::vector<std::string> Supervise();
  // Ends all faults, and starts all nodes.
  void HealAll();
  void ClearDisk(int node);
  // How long a sync takes without faults; for all nodes, from now on.
  void SetSyncTime(uint32_t us);

  // ---- what nodes say
  // A field of RAFT INFO as text; empty when the node does not answer.
  [[nodiscard]] std::string Field(int node, const std::string& name) const;
  [[nodiscard]] int Leader() const { return cluster_.Leader(); }
  // Waits until a write succeeds through each node's proxy port. `slow`: nodes whose first answer
  // took longer than a second, and how long, for people.
  bool WaitUntilServing(std::chrono::milliseconds patience = std::chrono::seconds(30),
                        std::string* slow = nullptr);
  // Waits until all nodes have synced and applied the same index, and nothing more is to come.
  bool WaitUntilLevel(std::chrono::milliseconds patience = std::chrono::seconds(30));
  // All keys and values of a node's own state.
  bool Dump(int node, std::map<std::string, std::string>* out) const;
  [[nodiscard]] uint64_t OpenFiles(int node) const;
  [[nodiscard]] uint64_t ResidentKb(int node) const;

 private:
  void MakeDisk(int node);
  void Reap();
  [[nodiscard]] bool Excused(int node, int status) const;

  e2e::TestCluster cluster_;
  Rng random_;
  Proxy proxy_;
  // The peer port that each node announces. Peers try it when their configured link fails, so it
  // must be closed, or they would bypass a partition. Reseat opens these ports for new members.
  std::map<int, int> closed_ports_;
  std::map<int, DiskControl*> disks_;
  std::set<int> stopped_;
  std::set<int> may_fail_;
  std::set<int> may_be_dying_;            // see ExpectDiskFailure
  std::vector<std::string> unexplained_;  // exits that Supervise has not reported yet
  int last_id_;
  uint32_t sync_us_ = 300;
};

}  // namespace kvorum::chaos
