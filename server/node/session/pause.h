// SPDX-License-Identifier: Apache-2.0
//
// CLIENT PAUSE: all clients of this node wait for a while, or only those that write. The node
// itself goes on: it votes, leads, applies the log and serves commands that other nodes carry to
// it.
#pragma once

#include <algorithm>
#include <limits>

#include "base/time.h"
#include "server/node/session/session.h"
#include "store/machine.h"

namespace kvorum::server {

class Pause {
 public:
  static constexpr Micros kNever = std::numeric_limits<Micros>::max();

  explicit Pause(store::Machine& machine) : machine_(machine) {}

  // A second pause extends the first. It ends at the later time, and stops all that either of them
  // stops.
  void Begin(Micros until, bool writes_only) {
    const bool under_way = until_ != kNever;
    writes_only_ = writes_only && (!under_way || writes_only_);
    until_ = under_way ? std::max(until_, until) : until;
  }
  void End() { until_ = kNever; }
  // kNever: there is none.
  [[nodiscard]] Micros until() const { return until_; }

  // Commands of administrators are served, because one of them ends the pause.
  [[nodiscard]] bool Holds(const Session& session, const store::CommandRow& row,
                           store::Argv argv) const {
    if (until_ == kNever || !IsOwnClient(session.source)) return false;
    if (machine_.MayChange(row, argv)) return true;
    return !writes_only_ && !(row.route == store::Route::kLocal && row.Has(store::kFlagAdmin));
  }

 private:
  store::Machine& machine_;
  Micros until_ = kNever;
  bool writes_only_ = false;
};

}  // namespace kvorum::server
