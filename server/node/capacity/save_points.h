// SPDX-License-Identifier: Apache-2.0
//
// The directive `save`: takes a snapshot after so many entries since the last one and so much time.
// And the snapshot before a stop, so that the next start need not execute long commands again.
#pragma once

#include <optional>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class SavePoints {
 public:
  explicit SavePoints(Surroundings& around) : around_(around) {}

  // Once a turn.
  void SaveIfDue();
  // Once a turn. The other voters postpone their snapshots meanwhile (replica/log_cut.h).
  void TellIfRunning();

  // Once a turn while the node stops. When leadership is handed over, begins a snapshot, if that
  // takes less time than the work that it saves the next start.
  void SaveForStop();
  [[nodiscard]] bool SavedForStop() const;

  // Tells the snapshot of a BGSAVE from those with other causes.
  void BgsaveBegins() { bgsave_index_ = around_.member().applied(); }
  void BgsaveCancelled() { bgsave_index_ = Index(); }
  [[nodiscard]] bool IsBgsavePending() const {
    return bgsave_index_ > around_.member().core().snapshot().index;
  }

 private:
  Surroundings& around_;
  Micros asked_at_ = 0;
  Micros tell_at_ = 0;
  Index bgsave_index_;
  std::optional<Index> stop_index_;  // the node may stop when its snapshot contains this entry
};

}  // namespace kvorum::server
