// SPDX-License-Identifier: Apache-2.0
//
// The newest FLUSHALL and FLUSHDB commands that this node has applied, for the event log and for
// kvorum-tool undo-flush. The records outlive the undo data, so that the tool can tell a shard that
// was not flushed from one whose keys it cannot bring back.
#pragma once

#include "server/node/context/number_file.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class FlushRecords {
 public:
  // Columns: log index, command number, time, a bit for each database, keys. The oldest row first.
  using File = NumberFile<5>;

  FlushRecords(Surroundings& around, replica::Background& background);

  // The entry that was just applied has flushes. `is_live`: it is not replayed.
  void OnFlushes(bool is_live);
  // Call it before a snapshot. Until then, a restart finds the flushes in the log.
  void Save();
  // Only flushes that have deleted keys.
  [[nodiscard]] const File::Rows& rows() const { return rows_; }

 private:
  void Report(const store::Flush& flush);

  Surroundings& around_;
  replica::Background& background_;
  File file_;
  File::Rows rows_;
  bool is_saved_ = true;
  struct Minute {
    Micros ends_at = 0;
    int reports = 0;
    uint64_t most_keys = 0;
  } minute_;
};

}  // namespace kvorum::server
