// SPDX-License-Identifier: Apache-2.0
//
// The keys that a MIGRATE is moving. The leader admits no client's write of them
// (docs/decisions/0045-migrate-holds.md).
//
// A hold is a lease, which its owner takes, renews and releases through the log
// (store/entry/hold_keys.h). It begins at the leader when the command is admitted, so every write
// is either before it in the log or waits. Followers note it when they apply the command, so a new
// leader knows it. Holds decide only when a write runs, and are no part of the replicated state.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/container/btree_set.h"
#include "server/node/execute/replies.h"
#include "store/command/opcode.h"

namespace kvorum::server {

// The node's thread.
class KeyHolds {
 public:
  static constexpr Micros kRenewalUs = 1'000'000;
  static constexpr Micros kLeaseUs = 3 * kRenewalUs;

  KeyHolds(Surroundings& around, Replies& replies) : around_(around), replies_(replies) {}

  // True: the write must stall with Stall::kMoving.
  bool Delays(Session& session, const Request& request, const store::CommandRow& row) {
    return !holds_.empty() && Decide(session, request, row);
  }
  // Call it for each write that joins the log.
  void Added(const Request& request, const store::CommandRow& row) {
    if (row.opcode == store::Opcode::kHoldKeys) Take(request.database, request.argv);
  }
  void EntryApplied(const raft::Entry& entry);
  // Restarts all leases, because nobody could renew them during the election.
  void LeadershipChanged();
  // Call it every few milliseconds.
  void Tend();

 private:
  struct Lease {
    uint8_t database = 0;
    absl::btree_set<std::string, std::less<>> keys{};
    Micros ends_at = 0;

    [[nodiscard]] bool Covers(const store::CommandRow& write, store::Argv argv,
                              uint8_t number) const;
  };

  bool Decide(Session& session, const Request& request, const store::CommandRow& row);
  void Take(uint8_t database, store::Argv argv);
  void RetryWrites();

  Surroundings& around_;
  Replies& replies_;
  std::map<std::string, Lease, std::less<>> holds_;  // by owner
  uint64_t commands_seen_ = 0;
  bool flush_waits_ = false;  // new holds wait too, or a series of them could starve the flush
  absl::btree_set<std::string, std::less<>> wanted_;  // the same for other waiting writes' keys
  Micros retry_at_ = 0;
};

}  // namespace kvorum::server
