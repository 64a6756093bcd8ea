// SPDX-License-Identifier: Apache-2.0
//
// When this node last sent a backup of its shard. The time survives a restart, but does not follow
// the node into the new shard of a split.
#pragma once

#include "base/stats.h"
#include "server/node/context/number_file.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class BackupTime {
 public:
  BackupTime(Surroundings& around, Gauge& shown_ms, replica::Background& background)
      : around_(around),
        shown_ms_(shown_ms),
        background_(background),
        file_(around.directory(), "last-backup") {
    if (const auto rows = file_.Read(); rows.ok() && !rows.value().empty())
      last_ = rows.value().front();
  }

  void BackupDone() {
    last_ = {Shard(), static_cast<uint64_t>(around_.now().wall_ms)};
    Publish();
    // After a failed write, the backup only looks older than it is.
    background_.Run([file = file_, row = last_] { (void)file.Write({row}); }, [] {});
  }
  // Call it often.
  void Publish() {
    const auto [shard, time] = last_;
    shown_ms_.Set(shard == Shard() ? static_cast<int64_t>(time) : 0);
  }

 private:
  [[nodiscard]] uint64_t Shard() const {
    return around_.member().core().configuration().group.branch.value();
  }

  Surroundings& around_;
  Gauge& shown_ms_;
  replica::Background& background_;
  NumberFile<2> file_;
  std::array<uint64_t, 2> last_{};
};

}  // namespace kvorum::server
