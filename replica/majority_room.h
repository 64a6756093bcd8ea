// SPDX-License-Identifier: Apache-2.0
//
// How many bytes of further entries a majority of the voters can store, as far as their leader
// knows. A leader cannot take an entry back. So one that fits on no majority would stop all writes
// until somebody frees that much space.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "replica/context.h"

namespace kvorum::replica {

class MajorityRoom {
 public:
  static constexpr uint64_t kUnknown = UINT64_MAX;

  explicit MajorityRoom(const Context& member) : member_(member) {}

  void OnReport(NodeId from, const raft::SpaceReport& report);
  // The link to the peer has broken, perhaps because it has died.
  void Forget(NodeId peer);
  // A large write waits for so much space on a majority. Repeat the call while it does.
  void Want(uint64_t bytes) {
    wanted_bytes_ = std::max(wanted_bytes_, bytes);
    wanted_until_ = member_.now.boot_us + 2 * member_.options.raft.heartbeat_us;
  }
  // Once a turn. It asks the voters that are not full. ShardSpace asks the others.
  void Tend();

  // These figures leave out the leader's own disk. In bytes(), a voter that has not reported has
  // space, and in certain_bytes() it has none. The next reports will not show more than
  // hoped_bytes(), or after Want more than bytes_after_cut().
  [[nodiscard]] uint64_t certain_bytes() const { return certain_bytes_; }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }
  [[nodiscard]] uint64_t hoped_bytes() const { return hoped_bytes_; }
  [[nodiscard]] uint64_t bytes_after_cut() const { return bytes_after_cut_; }

 private:
  struct Voter {
    std::optional<raft::SpaceReport> report;
    uint64_t room = kUnknown;
    uint64_t cuttable = 0;
    Micros asked_at = 0;
  };

  [[nodiscard]] uint64_t BytesAfter(Index index) const;
  [[nodiscard]] bool IsHeard(NodeId id) const;
  void Update(NodeId id);
  void Judge();

  Context member_;
  std::map<NodeId, Voter> voters_;
  Term term_;  // in which they were asked
  Index judged_index_;
  Micros judge_at_ = 0;  // even if the log has not grown
  uint64_t certain_bytes_ = kUnknown;
  uint64_t bytes_ = kUnknown;
  uint64_t hoped_bytes_ = kUnknown;
  uint64_t bytes_after_cut_ = kUnknown;
  uint64_t wanted_bytes_ = 0;
  Micros wanted_until_ = 0;
};

}  // namespace kvorum::replica
