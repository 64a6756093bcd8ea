// SPDX-License-Identifier: Apache-2.0
//
// Times one command, for the profiler and the turn's budget. Reading the clock twice costs a fifth
// of a GET. So a fast command with a short request and a short reply counts as taking no time,
// unless the profiler wants such short times.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.h"
#include "replica/seams.h"
#include "server/node/context/turn_budget.h"
#include "server/node/session/profiler.h"
#include "server/node/session/request.h"

namespace kvorum::server {

class CommandTimer {
 public:
  CommandTimer(replica::Stopwatch& clock, TurnBudget& budget, Profiler& profiler,
               const store::CommandRow& row, const Request& request)
      : clock_(clock),
        budget_(budget),
        profiler_(profiler),
        row_(row),
        request_(request),
        request_bytes_(request.bytes()),
        // The time of PUBLISH depends on the subscribers.
        quick_(row.Has(store::kFlagFast) && !row.Has(store::kFlagPubsub) &&
               request_bytes_ <= kShortRequestBytes && !profiler.WantsTime(kQuickUs)),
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
  // The command has its reply, and is not tried again.
  void Report(const Session& session, Micros took, size_t reply_bytes) {
    if (profiler_.Wants(took, std::max(request_bytes_, reply_bytes)))
      profiler_.Note(session, row_, request_.argv, took, reply_bytes);
  }

 private:
  static constexpr size_t kShortRequestBytes = 256;
  static constexpr size_t kShortReplyBytes = size_t{16} << 10;
  static constexpr Micros kQuickUs = 100;

  replica::Stopwatch& clock_;
  TurnBudget& budget_;
  Profiler& profiler_;
  const store::CommandRow& row_;
  const Request& request_;
  size_t request_bytes_;
  bool quick_;
  Micros started_;
};

}  // namespace kvorum::server
