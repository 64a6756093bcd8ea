// SPDX-License-Identifier: Apache-2.0
//
// Counts the commands that transactions and scripts call, and shows those of scripts to monitors.
#pragma once

#include <cstdint>

#include "server/node/notifications.h"
#include "server/node/statistics.h"
#include "store/command/index.h"
#include "store/command/inner_calls.h"

namespace kvorum::server {

// The node's thread.
class InnerCounts final : public store::InnerCalls {
 public:
  InnerCounts(Surroundings& around, const store::CommandIndex& index, Statistics& stats,
              Notifications& notifications)
      : around_(around), index_(index), stats_(stats), notifications_(notifications) {}

  int64_t BeforeInner(const Inner& inner) override;
  void AfterInner(const Inner& inner, int64_t before, bool failed) override;

 private:
  [[nodiscard]] const store::CommandRow* RowOf(const Inner& inner) const {
    return inner.row != nullptr ? inner.row : index_.FindFor(inner.argv);
  }

  Surroundings& around_;
  const store::CommandIndex& index_;
  Statistics& stats_;
  Notifications& notifications_;
};

}  // namespace kvorum::server
