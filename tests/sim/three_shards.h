// SPDX-License-Identifier: Apache-2.0
//
// A sharded cluster for scenarios that move slots.
#pragma once

#include <algorithm>
#include <string>

#include "server/config/cluster_id.h"
#include "server/node/topology/slot_ownership.h"
#include "store/keyspace/migration_state.h"
#include "tests/sim/operator.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/talker.h"

namespace kvorum::sim {

using JobState = store::MigrationJob::State;

// Nodes 1 to 3 have the slots 0-8191 with the tag {b}, nodes 4 to 6 the others with {a}, and node 7
// has none.
class ThreeShards {
 public:
  static constexpr size_t kLow = 0;
  static constexpr size_t kHigh = 1;
  static constexpr size_t kEmpty = 2;

  explicit ThreeShards(Lab& lab) : lab_(lab) {
    lab.Begin();
    for (int i = 0; i < 4; ++i) {
      const NodeId id = lab.world().AddNode();
      lab.Start(id);
      MustTell(lab, AddLine(id) + " LEARNER");
    }
    lab.Run(300'000);
    MustTell(lab, "RAFT SPLIT 4 5 6 SLOTS 8192 16383 FORCE");
    MustTell(lab, "RAFT SPLIT 7 EMPTY FORCE");
    lab.Run(500'000);
  }

  NodeId Leader(size_t shard) {
    const auto leader = [&] { return lab_.world().Leader(lab_.world().SomeGroup(shard)); };
    lab_.Expect(lab_.Until([&] { return leader() != NodeId(); }, kAnswerUs), "a leader");
    return std::max(leader(), NodeId(1));
  }
  const store::MigrationState& StateOf(size_t shard) {
    return lab_.node(Leader(shard)).node().machine().migration();
  }
  NodeId AnyNode() { return NodeId(1 + lab_.rng.Below(7)); }

  std::string Line(size_t to, const std::string& range) {
    const uint64_t cluster = server::ClusterIdOf(lab_.node(NodeId(1)).config());
    return "CLUSTER MIGRATESLOTS SLOTSRANGE " + range + " NODE " +
           ClusterNodeName(cluster, NodeId(1 + 3 * to));
  }
  void Start(size_t from, size_t to, const std::string& range) {
    const std::string reply = Tell(lab_, Leader(from), Line(to, range));
    lab_.Expect(reply == "+OK\r\n", "the job is accepted, not: " + reply);
  }
  void Await(size_t from, JobState end = JobState::kSuccess) {
    lab_.Until([&] { return StateOf(from).Current() == nullptr; }, 2 * kAnswerUs);
    const auto& jobs = StateOf(from).jobs;
    lab_.Expect(!jobs.empty() && jobs.back().state == end, "the job ends" + lab_.world().States());
  }
  void Move(size_t from, size_t to, const std::string& range) {
    Start(from, to, range);
    Await(from);
  }
  void Expect(Talker& talker, const Talker::Words& words, const std::string& start) {
    const std::string reply = talker.Ask(words);
    lab_.Expect(reply.starts_with(start), words[0] + " gets " + reply + ", not " + start);
  }

 private:
  Lab& lab_;
};

inline constexpr const char* kSlotOfB = "3300 3300";

}  // namespace kvorum::sim
