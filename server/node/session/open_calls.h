// SPDX-License-Identifier: Apache-2.0
//
// Statistics data for a client's requests, kept from their arrival until their reply.
// Requests keep their sequence through retries and forwarding, so each is counted once.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.h"
#include "server/config/limits.h"
#include "store/command/command.h"

namespace kvorum::server {

// What the audit log records of a request. Each value includes more than the one before.
enum class AuditScope : uint8_t { kUndecided, kNothing, kCommandAndError, kCommandAndResult };

struct OpenCall {
  enum class Fate : uint8_t {
    kRuns,
    kRejected,   // refused before its execution
    kAbandoned,  // server/node/dispatch/abandoned.h
  };
  static constexpr Micros kUntimed = -1;

  const store::CommandRow* row = nullptr;  // nullptr: unknown, or only queued for EXEC
  Micros since = 0;  // kUntimed: it waits on purpose, and this node does not know for how long
  Fate fate = Fate::kRuns;
  AuditScope audit = AuditScope::kUndecided;
  bool administered_node = false;  // by a step of EXEC that stays even if the transaction fails
};

class OpenCalls {
 public:
  // Sequences ascend without gaps.
  void Begin(uint64_t sequence, Micros arrived) {
    if (calls_.empty()) first_ = sequence;
    calls_.push_back({.since = arrived});
  }
  // For a request without a record, such as one of another node, changes go nowhere.
  [[nodiscard]] OpenCall& operator[](uint64_t sequence) {
    return sequence - first_ < calls_.size() ? calls_[sequence - first_] : unrecorded_;
  }
  // The open requests count as if they had arrived now.
  void Restart(Micros now) {
    for (OpenCall& call : calls_) {
      if (call.since != OpenCall::kUntimed) call.since = now;
    }
  }
  // The request has its reply. Earlier ones will get none.
  OpenCall End(uint64_t sequence) {
    const uint64_t ended = sequence - first_ + 1;
    if (ended == 0 || ended > calls_.size()) return {};
    const OpenCall call = calls_[ended - 1];
    if (ended == calls_.size()) {
      calls_.clear();
      if (calls_.capacity() > kKeptQueueItems) calls_.shrink_to_fit();
    } else if (ended > std::max(calls_.size() / 2, kKeptQueueItems)) {
      calls_.erase(calls_.begin(), calls_.begin() + static_cast<ptrdiff_t>(ended));
      first_ += ended;
    }
    return call;
  }

 private:
  std::vector<OpenCall> calls_;  // the first ones may have ended
  uint64_t first_ = 0;           // the sequence of calls_[0]
  OpenCall unrecorded_;
};

}  // namespace kvorum::server
