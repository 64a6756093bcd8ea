// SPDX-License-Identifier: Apache-2.0
#include "replica/restore.h"

namespace kvorum::replica {

void Restore::Received(NodeId from, const raft::SnapshotMeta& meta,
                       std::shared_ptr<disk::SnapshotReader> reader) {
  if (member_.core.SnapshotReceived(meta)) {
    received_ = std::move(reader);
    member_.Tell("snapshot-received", {{"from", from.value()}, {"index", meta.index.value()}});
  } else {
    member_.seams.background.Run([reader = std::move(reader)]() mutable { reader.reset(); }, [] {});
  }
}

void Restore::Begin(const raft::SnapshotMeta& meta) {
  if (run_ != nullptr) member_.machine.AbortLoad();
  run_ = std::make_shared<Run>();
  run_->meta = meta;
  run_->reader = std::move(received_);
  member_.machine.DropKeysForLoad();
}

void Restore::MemoryFreed() {
  if (run_ == nullptr || std::exchange(run_->loads, true)) return;
  member_.machine.BeginLoad();
  Continue(run_);
}

void Restore::Continue(const std::shared_ptr<Run>& run) {
  member_.seams.background.Run(
      [run] {
        const Result<bool> more = run->reader->Next(run->chunk);
        run->status = more.status();
        run->more = more.ok() && more.value();
      },
      [this, run] {
        if (run_ != run) return;
        if (run->status.ok() && run->more) {
          run->status = member_.machine.LoadChunk(run->chunk);
          run->share = run->reader->share_read();
        } else if (run->status.ok()) {
          run->status = member_.machine.FinishLoad(run->meta.index);
          if (run->status.ok()) {
            run_.reset();
            loaded_();
            member_.Tell("snapshot-installed", {{"index", run->meta.index.value()}});
          }
        }
        if (!run->status.ok()) {
          member_.seams.clients.Halt(run->status);
        } else if (run_ != nullptr) {
          Continue(run);
        }
      });
}

}  // namespace kvorum::replica
