// SPDX-License-Identifier: Apache-2.0
//
// When this shard was last backed up. The node that sent the backup tells the other members, and
// they repeat it, so the time outlives that node. It survives a restart, but does not follow a node
// into the new shard of a split.
#pragma once

#include "base/stats.h"
#include "server/node/context/number_file.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class BackupTime {
 public:
  // `sent_ms` shows the last backup that this node has sent itself.
  BackupTime(Surroundings& around, Gauge& sent_ms, replica::Background& background);

  void BackupDone();
  void OnReport(const LastBackup& report);
  // Call it often.
  void Tend();

  // From any member. 0: none is known.
  [[nodiscard]] UnixMs Newest() const { return TimeOf(newest_); }

 private:
  [[nodiscard]] Branch Shard() const {
    return around_.member().core().configuration().group.branch;
  }
  [[nodiscard]] UnixMs TimeOf(const LastBackup& backup) const {
    return backup.shard == Shard() ? static_cast<UnixMs>(backup.time_ms) : 0;
  }
  void Save();

  Surroundings& around_;
  Gauge& sent_ms_;
  replica::Background& background_;
  NumberFile<2> file_;
  LastBackup sent_;
  LastBackup newest_;
  Micros report_at_ = 0;
};

}  // namespace kvorum::server
