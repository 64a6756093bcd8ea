// SPDX-License-Identifier: Apache-2.0
//
// Times one command, for the slow log and the turn's budget. Reading the clock twice costs a fifth
// of a GET. So a fast command with a short request and a short reply counts as taking no time,
// unless the slow log's threshold is low enough to notice it.
#pragma once

#include <cstddef>

#include "base/time.h"
#include "replica/seams.h"
#include "server/node/context/turn_budget.h"
#include "server/node/session/request.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {

class CommandTimer {
 public:
  CommandTimer(replica::Stopwatch& clock, TurnBudget& budget, const Statistics& stats,
               const store::CommandRow& row, const Request& request)
      : clock_(clock),
        budget_(budget),
        // The time of PUBLISH depends on the subscribers.
        quick_(row.Has(store::kFlagFast) && !row.Has(store::kFlagPubsub) &&
               request.bytes() <= kShortRequestBytes && !stats.IsSlow(kQuickUs)),
        started_(quick_ ? budget.last_reading() : clock.Read()) {}

  // Returns the duration. If a quick command has a long reply, that may include a few earlier ones.
  Micros Stop(size_t reply_bytes) {
    budget_.Replied(reply_bytes);
    const bool untimed = quick_ && reply_bytes <= kShortReplyBytes;
    if (untimed && !budget_.NeedsClock()) return 0;
    const Micros ended = clock_.Read();
    budget_.Worked(ended);
    return untimed ? 0 : ended - started_;
  }

 private:
  static constexpr size_t kShortRequestBytes = 256;
  static constexpr size_t kShortReplyBytes = size_t{16} << 10;
  static constexpr Micros kQuickUs = 100;

  replica::Stopwatch& clock_;
  TurnBudget& budget_;
  bool quick_;
  Micros started_;
};

}  // namespace kvorum::server
