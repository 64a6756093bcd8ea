// SPDX-License-Identifier: Apache-2.0
//
// Counts what happens inside of a command: its key lookups, and the commands that a transaction or
// script calls. Also shows those of scripts to monitors.
#pragma once

#include <cstdint>
#include <vector>

#include "server/node/acl/access.h"
#include "server/node/push/notifications.h"
#include "server/node/session/statistics.h"
#include "store/command/index.h"
#include "store/command/inner_calls.h"
#include "store/command/memory_usage.h"

namespace kvorum::server {

// The node's thread.
class InnerCounts final : public store::InnerCalls {
 public:
  InnerCounts(Surroundings& around, const store::CommandIndex& index, Statistics& stats,
              Notifications& notifications, Access& access)
      : around_(around),
        index_(index),
        stats_(stats),
        notifications_(notifications),
        access_(access) {}

  int64_t BeforeInner(const Inner& inner) override;
  void AfterInner(const Inner& inner, int64_t before, bool failed) override;
  void InnerDenied(const store::Denial& denial, bool by_script) override {
    if (session_ != nullptr) access_.Refuse(*session_, denial, by_script ? "lua" : "multi");
  }
  // A command runs next for this client. nullptr: for one whose command the leader has executed,
  // and has shown to its monitors and in its ACL log.
  void RunFor(const Session* session) {
    session_ = session;
    calls_.clear();
    hits_ = around_.machine().stats().keyspace_hits.Get();
    misses_ = around_.machine().stats().keyspace_misses.Get();
  }
  // Adds that command to the statistics. A try that is dropped adds nothing.
  void Count() {
    const store::MachineStats& store = around_.machine().stats();
    stats_.count().keyspace_hits.Add(store.keyspace_hits.Get() - hits_);
    stats_.count().keyspace_misses.Add(store.keyspace_misses.Get() - misses_);
    for (const Calls& one : calls_) stats_.CountInner(*one.row, one.count, one.us, one.failed);
  }

 private:
  struct Calls {
    const store::CommandRow* row;
    uint64_t count = 0;
    Micros us = 0;
    uint64_t failed = 0;
  };

  [[nodiscard]] const store::CommandRow* RowOf(const Inner& inner) const {
    const bool indexed = inner.row != nullptr && inner.row != &store::kMemoryUsageRow;
    return indexed ? inner.row : index_.FindFor(inner.argv);
  }

  Surroundings& around_;
  const store::CommandIndex& index_;
  Statistics& stats_;
  Notifications& notifications_;
  Access& access_;
  const Session* session_ = nullptr;
  std::vector<Calls> calls_;  // one for each command name
  uint64_t hits_ = 0;         // the store's count before the command
  uint64_t misses_ = 0;
};

}  // namespace kvorum::server
