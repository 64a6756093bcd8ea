// SPDX-License-Identifier: Apache-2.0
//
// Writes a snapshot of the running state machine. Each turn a slice is serialized on the member's
// thread, and the background thread writes it to the file. Clients write meanwhile: the machine
// first saves the records that they are about to change (store/machine.h). There is no copy of the
// whole.
//
// The log uses the same disk. When kSnapshotJobsInFlight parts wait to be written (or more, if the
// turn may serialize more), the snapshot stops until all of them are. If the log has grown
// meanwhile, it then rests for as long as that took. So writes keep half of a busy disk, however
// fast it is. On a fast disk, or while nobody writes, the snapshot does not rest. Neither does it
// while it keeps much memory from being reused.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/stats.h"
#include "base/time.h"
#include "disk/snapshot_store.h"
#include "replica/seams.h"
#include "store/machine.h"

namespace kvorum::replica {

struct TakerStats {
  Counter taken;
  Counter failed;     // writing the file or removing an older one has failed; tried again later
  Gauge bytes;        // content of the newest one
  Gauge finished_at;  // boot time in microseconds; 0 = never in this life
  Gauge took_us;      // the newest one
};

class SnapshotTaker {
 public:
  // `written` is called with the meta of a snapshot that is durable. `failed` gets the cause of the
  // first failure since the last success.
  SnapshotTaker(store::Machine& machine, disk::SnapshotStore& snapshots, Background& background,
                std::function<void(const raft::SnapshotMeta&)> written,
                std::function<void(const Status&)> failed);

  [[nodiscard]] bool running() const { return run_ != nullptr; }
  // Of the snapshot that runs. Null: none does.
  [[nodiscard]] const raft::SnapshotMeta* meta() const { return running() ? &run_->meta : nullptr; }
  // `meta` describes the machine as it is now. Do not call it while running.
  void Begin(const raft::SnapshotMeta& meta);
  // Of the snapshot that runs. Nothing: none does, or it has not had its first step.
  [[nodiscard]] std::optional<Micros> began_at() const {
    return running() ? run_->began_at : std::nullopt;
  }
  // Once a turn. Serializes at most so many parts of kSnapshotBytesPerTurn.
  void Step(Micros now, size_t parts = 1);
  // There is something to serialize, and room for it.
  [[nodiscard]] bool WantsTurn() const;
  // When the rest ends. The end of time if there is none.
  [[nodiscard]] Micros NextWakeup() const;
  // The machine's state was replaced, so this snapshot is of no use.
  void Abort();
  // The last attempt failed.
  [[nodiscard]] bool last_failed() const { return last_failed_; }
  [[nodiscard]] const TakerStats& stats() const { return stats_; }

 private:
  enum class Phase : uint8_t { kSerializing, kFinishing, kPruning };
  struct Run {
    raft::SnapshotMeta meta;
    std::unique_ptr<disk::SnapshotWriter> writer;  // background jobs only
    Status status;                                 // background jobs, read in their `done`
    uint64_t bytes = 0;
    std::optional<Micros> began_at;
    size_t jobs = 0;                                    // in flight
    std::vector<std::shared_ptr<std::string>> buffers;  // not in flight
    Phase phase = Phase::kSerializing;
    // Set while it waits for the background thread: since when, and the machine's index then.
    std::optional<Micros> waits_since;
    Index waits_at;
    std::optional<Micros> rests_until;
  };

  void WaitForAll(Run& run, Micros now);
  void Rest(Micros now);
  void Serialize(Micros now, size_t most_jobs);
  void Prune(Micros now);
  void End(const std::shared_ptr<Run>& run);
  void Finish(const std::shared_ptr<Run>& run, Micros now);

  store::Machine& machine_;
  disk::SnapshotStore& snapshots_;
  Background& background_;
  std::function<void(const raft::SnapshotMeta&)> written_;
  std::function<void(const Status&)> failed_;
  std::shared_ptr<Run> run_;
  bool last_failed_ = false;
  TakerStats stats_;
};

}  // namespace kvorum::replica
