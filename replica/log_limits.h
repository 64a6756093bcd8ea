// SPDX-License-Identifier: Apache-2.0
//
// How long the log may become, as a function of the settings, the data and the disk
// (docs/decisions/0033). All sizes are those on the disk, padding included.
#pragma once

#include <cstdint>

namespace kvorum::replica {

struct LogSettings {
  uint64_t snapshot_bytes = uint64_t{128} << 20;
  uint32_t snapshot_percent = 100;  // of the data's size
  uint64_t snapshot_entries = 1'000'000;
  uint64_t keep_bytes = uint64_t{16} << 20;
  uint64_t memory_bytes = uint64_t{16} << 20;  // the newest entries stay in memory
  // Only a default adapts to the data.
  bool entries_is_default = false;
  bool keep_is_default = false;
};

struct LogFacts {
  uint64_t data_bytes = 0;
  uint64_t disk_budget = UINT64_MAX;  // DiskRoom::log_budget()
  bool disk_is_short = false;
};

struct LogLimits {
  // A snapshot is due when the log since the last one has reached one of the first two, or the
  // third while nobody writes. It may wait for other members' snapshots until the fourth.
  uint64_t snapshot_bytes = 0;
  uint64_t snapshot_entries = 0;
  uint64_t quiet_bytes = 0;
  uint64_t overdue_bytes = 0;
  // So much of the newest log is kept although a snapshot covers it.
  uint64_t keep_bytes = 0;
  uint64_t keep_entries = 0;
  // Up to so much is kept for a member or an archive that is catching up.
  uint64_t catch_up_bytes = 0;
  uint64_t silent_bytes = 0;  // the same for a member that has just gone silent
  uint64_t file_bytes = 0;    // disk::Wal::LimitSpares
};

[[nodiscard]] LogLimits LimitsOf(const LogSettings& settings, const LogFacts& facts);
// With this budget, the disk makes snapshots no more frequent. 0: it cannot.
[[nodiscard]] uint64_t WantedBudget(const LogSettings& settings, const LogFacts& facts);

}  // namespace kvorum::replica
