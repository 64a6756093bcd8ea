// SPDX-License-Identifier: Apache-2.0
//
// Gives a node's applied entries to the archive's writer, on a thread of its own. The folder may
// lie on a network disk that hangs, so nothing else waits for that thread. When too many entries
// wait, they are dropped. The writer reads them from the WAL later, or else leaves a gap.
#pragma once

#include <memory>

#include "base/thread.h"
#include "metrics/catalog.h"
#include "server/archive/archive_writer.h"
#include "server/net/disk_reserve.h"
#include "server/node/node.h"

namespace kvorum::server {

// The reactor's thread.
class ArchiveService final : public EntryArchive {
 public:
  ArchiveService(const Config& config, const disk::StoredLog& log, const DiskReserve& reserve);
  // Waits a few seconds for the last entries to be written.
  ~ArchiveService() override;

  // Null without archive-dir. Then there is no thread, and the node makes no call.
  [[nodiscard]] EntryArchive* IfWanted() { return config_.archive_dir.empty() ? nullptr : this; }
  // Before the node's first turn.
  Status Start(Node& node);
  // A few times a second.
  void Tend();
  void AddSeries(metrics::Catalog& catalog) const;

  void Add(const raft::Entry& entry) override;
  [[nodiscard]] const Facts& facts() const override { return facts_; }

 private:
  struct Desk;

  [[nodiscard]] History HistoryNow() const;
  void Report(const ArchiveWriter::Outcome& outcome);

  const Config& config_;
  Node* node_ = nullptr;
  std::shared_ptr<Desk> desk_;
  Thread thread_;
  Facts facts_;
  Index seen_snapshot_;
  Index named_gap_;         // the end of the newest gap that the log has named
  Micros snapshot_at_ = 0;  // no snapshot is asked for before
  Gauge trouble_;
  Gauge gaps_;
  Gauge index_;
  Gauge bytes_;
  Gauge oldest_ms_;
};

}  // namespace kvorum::server
