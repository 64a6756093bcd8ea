// SPDX-License-Identifier: Apache-2.0
//
// Counts the commands that transactions and scripts call, and shows those of scripts to monitors.
#pragma once

#include <cstdint>

#include "server/node/acl/access.h"
#include "server/node/push/notifications.h"
#include "server/node/session/statistics.h"
#include "store/command/index.h"
#include "store/command/inner_calls.h"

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
    access_.Refuse(*session_, denial, by_script ? "lua" : "multi");
  }
  // The client whose command runs next.
  void RunFor(const Session& session) { session_ = &session; }

 private:
  [[nodiscard]] const store::CommandRow* RowOf(const Inner& inner) const {
    return inner.row != nullptr ? inner.row : index_.FindFor(inner.argv);
  }

  Surroundings& around_;
  const store::CommandIndex& index_;
  Statistics& stats_;
  Notifications& notifications_;
  Access& access_;
  const Session* session_ = nullptr;
};

}  // namespace kvorum::server
