// SPDX-License-Identifier: Apache-2.0
//
// Times one command, for the profiler and the turn's budget. Reading the clock twice costs a fifth
// of a GET. So a fast command with a short request and a short reply counts as taking no time,
// unless the profiler wants such short times. The statistics get a sample of those.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.h"
#include "replica/seams.h"
#include "server/node/context/turn_budget.h"
#include "server/node/session/request.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {

class CommandTimer {
 public:
  CommandTimer(replica::Stopwatch& clock, TurnBudget& budget, Statistics& stats,
               const store::CommandRow& row, const Request& request)
      : clock_(clock),
        budget_(budget),
        stats_(stats),
        row_(row),
        request_(request),
        request_bytes_(request.bytes()),
        // The time of PUBLISH depends on the subscribers.
        quick_(row.Has(store::kFlagFast) && !row.Has(store::kFlagPubsub) &&
               request_bytes_ <= kShortRequestBytes &&
               !stats.profiler().WantsTime(Profiler::kQuickUs)),
        is_sample_(quick_ && stats.TakesSample()),
        started_(quick_ && !is_sample_ ? budget.last_reading() : clock.Read()) {}

  // Returns the duration. If a quick command has a long reply, that may include a few earlier ones.
  Micros Stop(size_t reply_bytes) {
    budget_.Replied(reply_bytes);
    const bool untimed = quick_ && reply_bytes <= kShortReplyBytes;
    if (untimed && !is_sample_ && !budget_.NeedsClock()) return 0;
    const Micros ended = clock_.Read();
    budget_.Worked(ended);
    if (untimed && is_sample_)
      stats_.CountExecution(row_, Statistics::Extrapolate(ended - started_));
    return untimed ? 0 : ended - started_;
  }
  // The command has its reply, and is not tried again.
  void Report(const Session& session, Micros took, size_t reply_bytes) {
    stats_.CountExecution(row_, took);
    if (stats_.profiler().Wants(took, std::max(request_bytes_, reply_bytes)))
      stats_.profiler().Note(session, row_, request_.argv, took, reply_bytes);
  }

 private:
  static constexpr size_t kShortRequestBytes = 256;
  static constexpr size_t kShortReplyBytes = size_t{16} << 10;

  replica::Stopwatch& clock_;
  TurnBudget& budget_;
  Statistics& stats_;
  const store::CommandRow& row_;
  const Request& request_;
  size_t request_bytes_;
  bool quick_;
  bool is_sample_;
  Micros started_;
};

}  // namespace kvorum::server
