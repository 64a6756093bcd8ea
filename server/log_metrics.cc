// SPDX-License-Identifier: Apache-2.0
#include "server/log_metrics.h"

#include <algorithm>

#include "store/entry/envelope.h"

namespace kvorum::server {

void LogMetrics::AddSeries(metrics::Catalog& catalog, const disk::StoredLog& stored) const {
  catalog.Add("kvorum_raft_log_bytes", "Payload bytes of the Raft log on disk.", bytes_);
  catalog.Add("kvorum_raft_log_since_snapshot_bytes",
              "WAL bytes since the newest snapshot, which a restart replays.", since_snapshot_);
  catalog.Add("kvorum_raft_log_limit_bytes",
              "WAL bytes since the newest snapshot at which the next one is due.", limit_);
  catalog.Add(
      "kvorum_raft_log_retention_bytes",
      "WAL bytes that a member may miss without needing a snapshot transfer from this node.",
      retention_);
  catalog.Add("kvorum_raft_log_read_bytes_total",
              "Payload bytes read from the WAL, for lagging members and for replay.",
              member_.stats().log_read_bytes);
  catalog.Add("kvorum_raft_log_read_errors_total",
              "Reads of the WAL that failed or found corruption.", stored.errors());
}

void LogMetrics::Publish() {
  const replica::LogOnDisk log = member_.stored_log();
  bytes_.Set(static_cast<int64_t>(log.bytes));
  since_snapshot_.Set(static_cast<int64_t>(log.since_snapshot));
  limit_.Set(static_cast<int64_t>(member_.log_limits().snapshot_bytes));
  retention_.Set(static_cast<int64_t>(member_.log_limits().keep_bytes));

  constexpr size_t kMostSamples = 16'384;
  const Index commit = member_.core().commit();
  if (!samples_.empty() && samples_.back().commit == commit) return;
  samples_.push_back({commit, member_.now().boot_us});
  if (samples_.size() > kMostSamples) samples_.pop_front();
}

int64_t LogMetrics::LagMs(Index match) const {
  const raft::Log& log = member_.core().log();
  if (match < log.base_index()) return metrics::kUnknown;
  if (match < log.evicted_index()) {
    const auto sample = std::ranges::upper_bound(samples_, match, {}, &Sample::commit);
    return sample == samples_.end() ? 0 : (member_.now().boot_us - sample->at) / 1000;
  }
  for (Index index = match + 1; index <= log.last_index(); ++index) {
    if (log.At(index).type != raft::EntryType::kBatch) continue;
    const UnixMs proposed = store::EnvelopeReader(log.At(index).payload.view()).log_time();
    return std::max<UnixMs>(member_.log_time() - proposed, 0);
  }
  return 0;
}

}  // namespace kvorum::server
