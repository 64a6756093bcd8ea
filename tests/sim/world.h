// SPDX-License-Identifier: Apache-2.0
//
// A cluster in one thread: the product's node, replica, core, log, snapshots and store, over a
// virtual network, virtual disks and virtual clocks, with clients that keep a history. One seed
// decides everything. The same seed gives the same trace hash with every compiler.
//
//   World -- nodes: SimNode (disk and clocks survive, SimProcess does not)
//         -- network: Network
//         -- clients: SimClient, unique values, follow MOVED, tests/check/history.h
//         -- listeners: Listener, subscriptions and copies of values
//         -- nemesis: the plan's faults, one after another
//         -- watcher: what must be true of the cluster, after every turn
//
//   Run: chaos      every fault of the plan
//        majority   a random majority is healed and must serve soon; the others stay as they are
//        quiet      all are healed and must become equal
//        verdict    equal states; the histories against the log, and by search
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <deque>
#include "base/check.h"
#include "base/rng.h"
#include "raft/configuration.h"
#include "tests/check/history.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/growth.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/network.h"
#include "tests/sim/plan.h"
#include "tests/sim/report.h"
#include "tests/sim/slot_history.h"
#include "tests/sim/watcher.h"
#include "tests/sim/workload.h"

namespace kvorum::sim {

class Listener;
class SimNode;
class SimClient;

class World {
 public:
  explicit World(const Plan& plan);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // A whole run of the plan. Scripts use the pieces below.
  Report Run();

  // ---- pieces -----------------------------------------------------------------------------------
  void StartNodes();
  // A machine with an empty disk that is no member. It is not started.
  NodeId AddNode(Branch branch = {});
  SimClient& AddClient(Mix mix = Mix::kPlain);
  // Runs for so long, or until something has failed.
  void RunFor(Micros length);
  // Runs until the condition is true. False: it was not true in time.
  bool RunUntil(const std::function<bool()>& condition, Micros patience);
  // Runs with the plan's faults, splits and migrations, whose times count from now.
  void Chaos();
  // Mends everything and starts all nodes, with the newest release.
  void HealAll();
  // False once a majority is mended: from then on the nodes must answer soon.
  [[nodiscard]] bool commands_take_time() const { return commands_take_time_; }
  // Whether HealAll was so long ago.
  [[nodiscard]] bool WellFor(Micros length) const;
  // Sends no more operations, waits for all replies, and until all states are equal.
  void Converge(Micros patience);
  // The final checks. Fails the run if one of them fails.
  void CheckEverything();
  Report Finish();

  // ---- for everybody ----------------------------------------------------------------------------
  [[nodiscard]] const Plan& plan() const { return plan_; }
  [[nodiscard]] Plan& plan() { return plan_; }
  [[nodiscard]] EventQueue& events() { return events_; }
  [[nodiscard]] const EventQueue& events() const { return events_; }
  [[nodiscard]] Network& network() { return *network_; }
  [[nodiscard]] Watcher& watcher(Branch branch = {}) { return *GroupOf(branch).watcher; }
  // The watcher of the node's present group.
  Watcher& WatcherOf(NodeId id);
  [[nodiscard]] Nemesis& nemesis() { return nemesis_; }
  [[nodiscard]] Growth& growth() { return growth_; }
  [[nodiscard]] SlotHistory& slots() { return slots_; }
  [[nodiscard]] Figures& figures() { return report_.figures; }
  [[nodiscard]] const std::vector<NodeId>& Ids() const { return ids_; }
  [[nodiscard]] SimNode& node(NodeId id) const { return *nodes_.at(id.value() - 1); }
  // The newest committed configuration of any running node.
  [[nodiscard]] raft::Configuration Members(Branch branch = {}) const;
  // The serving leader of the highest term, or 0.
  [[nodiscard]] NodeId Leader(Branch branch = {}) const;
  // A group exists from the moment at which its GIVE is committed.
  void AddGroup(const Watcher& parent, const raft::Division& division);
  [[nodiscard]] Branch SomeGroup(uint64_t dice) const {
    return groups_[dice % groups_.size()].branch;
  }
  [[nodiscard]] bool HasDivided() const { return groups_.size() > 1; }
  [[nodiscard]] bool HasFounded(NodeId id) const {
    return std::ranges::any_of(
        groups_, [id](const Group& group) { return raft::Configuration::Has(group.voters, id); });
  }
  // The group that has the first key of this command now.
  [[nodiscard]] Branch OwnerOf(const std::vector<std::string>& argv) const;
  [[nodiscard]] raft::Configuration::Ids MembersOfAllGroups() const;
  [[nodiscard]] const std::vector<std::unique_ptr<Listener>>& listeners() const {
    return listeners_;
  }
  [[nodiscard]] const check::History& history() const { return history_; }
  void Record(const check::Op& op) { history_.push_back(op); }
  void Trace(const std::string& line);
  void Fail(const std::string& what);
  // What each node and client is doing.
  [[nodiscard]] std::string States() const;
  [[nodiscard]] bool failed() const { return !report_.ok; }

 private:
  // As it began.
  struct Group {
    Branch branch;
    raft::Configuration::Ids voters;
    std::unique_ptr<Watcher> watcher;
  };

  [[nodiscard]] const Group& GroupOf(Branch branch) const;
  [[nodiscard]] bool Converged(Branch branch) const;
  [[nodiscard]] bool KnowsAllGroups(const SimNode& one) const;
  void CheckStates(Branch branch);
  void FinishUpgrade();
  void HearLastMessages(Micros patience);
  void MajorityServes();
  [[nodiscard]] bool MayBeRaised(Branch branch) const;
  [[nodiscard]] bool Converged() const;
  [[nodiscard]] Tenures TenuresOf(const std::vector<std::string>& argv) const;
  void CheckHistory(const check::CommittedLog& log, const check::History& history);

  Plan plan_;
  EventQueue events_;
  std::vector<NodeId> ids_;
  Rng rng_;
  std::deque<Group> groups_;  // the oldest first
  std::map<NodeId, Branch> homes_;
  Nemesis nemesis_;
  Growth growth_;
  SlotHistory slots_;
  std::unique_ptr<Network> network_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::vector<std::unique_ptr<SimClient>> clients_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  check::History history_;
  std::optional<Micros> healed_at_;
  bool commands_take_time_ = true;
  Report report_;
};

}  // namespace kvorum::sim
