// SPDX-License-Identifier: Apache-2.0
#include "server/node/backup/backup_time.h"

namespace kvorum::server {

BackupTime::BackupTime(Surroundings& around, Gauge& sent_ms, replica::Background& background)
    : around_(around),
      sent_ms_(sent_ms),
      background_(background),
      file_(around.directory(), "last-backup") {
  const auto rows = file_.Read();
  if (!rows.ok() || rows.value().empty()) return;
  sent_ = {Branch(rows.value().front()[0]), rows.value().front()[1]};
  newest_ = {Branch(rows.value().back()[0]), rows.value().back()[1]};
}

void BackupTime::BackupDone() {
  newest_ = sent_ = {Shard(), static_cast<uint64_t>(around_.now().wall_ms)};
  report_at_ = 0;
  Save();
  Tend();
}

// A time from a clock that is far ahead would hide missing backups.
void BackupTime::OnReport(const LastBackup& report) {
  constexpr UnixMs kMostAheadMs = 60'000;
  if (TimeOf(report) <= Newest() || TimeOf(report) > around_.now().wall_ms + kMostAheadMs) return;
  newest_ = report;
  Save();
}

// After a failed write, the backup only looks older than it is.
void BackupTime::Save() {
  const NumberFile<2>::Rows rows{{sent_.shard.value(), sent_.time_ms},
                                 {newest_.shard.value(), newest_.time_ms}};
  background_.Run([file = file_, rows] { (void)file.Write(rows); }, [] {});
}

void BackupTime::Tend() {
  constexpr Micros kReportBackupEveryUs = 2'000'000;
  sent_ms_.Set(TimeOf(sent_));
  if (Newest() == 0 || around_.now().boot_us < report_at_) return;
  report_at_ = around_.now().boot_us + kReportBackupEveryUs;
  for (const NodeId id : around_.member().core().configuration().Members()) {
    if (id != around_.config().node_id && around_.wire().IsConnected(id))
      around_.wire().SendToPeer(id, newest_);
  }
}

}  // namespace kvorum::server
