// SPDX-License-Identifier: Apache-2.0
#include "server/node/backup/flush_records.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace kvorum::server {

FlushRecords::FlushRecords(Surroundings& around, replica::Background& background)
    : around_(around), background_(background), file_(around.directory(), "flushes") {
  if (auto rows = file_.Read(); rows.ok()) {
    rows_ = std::move(rows).value();
  } else {
    around.host().Log(Host::Level::kWarning, rows.status().message());
  }
}

void FlushRecords::OnFlushes(bool is_live) {
  constexpr size_t kMostRows = 1'000;
  const store::MachineStats& stats = around_.machine().stats();
  for (const store::Flush& flush : stats.flushes) {
    if (is_live) Report(flush);
    const File::Rows::value_type row{stats.flushes_at.value(), flush.command,
                                     static_cast<uint64_t>(around_.machine().log_time()),
                                     flush.databases, flush.keys};
    if (flush.keys == 0 || (!rows_.empty() && row <= rows_.back())) continue;
    if (rows_.size() >= kMostRows) rows_.erase(rows_.begin());
    rows_.push_back(row);
    is_saved_ = false;
  }
}

// Test suites flush all the time, which must not push the other events out.
void FlushRecords::Report(const store::Flush& flush) {
  constexpr Micros kMinuteUs = 60'000'000;
  constexpr int kReportsPerMinute = 10;
  const Micros now = around_.now().boot_us;
  if (now >= minute_.ends_at) minute_ = {now + kMinuteUs};
  if (minute_.reports >= kReportsPerMinute && flush.keys <= 2 * minute_.most_keys) return;
  ++minute_.reports;
  minute_.most_keys = std::max(minute_.most_keys, flush.keys);
  const std::string position = std::to_string(around_.machine().stats().flushes_at.value()) + "." +
                               std::to_string(flush.command);
  const std::string command =
      std::popcount(flush.databases) == store::kDatabases ? "FLUSHALL" : "FLUSHDB";
  around_.Happened({"flush",
                    around_.member().core().term(),
                    {{"command", command}, {"position", position}, {"keys", flush.keys}}});
  around_.host().Log(Host::Level::kNotice, command + " at log position " + position +
                                               " has deleted " + std::to_string(flush.keys) +
                                               " keys");
}

// After a failed write, the other members still have their records.
void FlushRecords::Save() {
  if (std::exchange(is_saved_, true)) return;
  background_.Run([file = file_, rows = rows_] { (void)file.Write(rows); }, [] {});
}

}  // namespace kvorum::server
