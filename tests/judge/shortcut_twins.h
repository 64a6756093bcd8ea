// SPDX-License-Identifier: Apache-2.0
//
// Two clusters of the node fixture that get the same requests at the same times. One may answer a
// request without a log entry. The other gets it behind a pipelined write, which rules that out.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/judge/sequence.h"
#include "tests/server/node_fixture.h"

namespace kvorum::judge {

// SHORTCUTS_FIRST and SHORTCUTS_SEEDS in the environment choose the seeds. A slow case takes only
// one in `stride` of them.
std::vector<uint64_t> ShortcutSeeds(uint64_t stride = 1);

// Whether this page of docs/ has the phrase, wherever its lines break.
bool ManualSays(std::string_view page, std::string_view phrase);

RawReplies SplitReplies(std::string_view bytes);

// Three nodes. Client 0 is at the leader, and the other two are at the followers.
class TwinCluster {
 public:
  static constexpr size_t kClients = 3;

  TwinCluster();

  // Sends a pipeline, and runs the nodes until it is answered.
  RawReplies Send(size_t client, const std::vector<Words>& commands);
  RawReplies SendThroughLog(size_t client, std::vector<Words> commands);

  // Starts to collect keyspace notifications, published messages and invalidations at the leader.
  void Listen();
  std::string TakeEvents();

  [[nodiscard]] uint64_t LastIndex();
  // Of the leader's keys and functions.
  [[nodiscard]] uint64_t Digest();
  [[nodiscard]] server::TestGroup& group() { return group_; }

 private:
  server::TestNode& NodeOf(size_t client) {
    return group_.at((leader_ - 1 + client) % kClients + 1);
  }

  server::TestGroup group_{kClients};
  uint64_t leader_ = group_.ElectLeader();
  std::array<server::TestClient*, kClients> clients_{};
  std::vector<server::TestClient*> listeners_;
};

struct TwinClusters {
  // For a command whose replies are not compared.
  void Prepare(size_t client, const Words& command);
  void Advance(Micros us);

  TwinCluster direct;
  TwinCluster logged;
};

}  // namespace kvorum::judge
