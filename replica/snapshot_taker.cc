// SPDX-License-Identifier: Apache-2.0
#include "replica/snapshot_taker.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.h"
#include "replica/limits.h"

namespace kvorum::replica {
namespace {

// A snapshot keeps removed keys until it has written them. A full cache can evict faster than a
// snapshot that rests can write.
bool KeepsMuchMemory(const store::Machine& machine) {
  constexpr size_t kAlwaysAllowedBytes = size_t{16} << 20;
  return machine.snapshot_running() &&
         (machine.ReclaimsFirst() ||
          machine.ReclaimableBytes() > machine.MemoryBytes() / 8 + kAlwaysAllowedBytes);
}

}  // namespace

SnapshotTaker::SnapshotTaker(store::Machine& machine, disk::SnapshotStore& snapshots,
                             Background& background,
                             std::function<void(const raft::SnapshotMeta&)> written,
                             std::function<void(const Status&)> failed)
    : machine_(machine),
      snapshots_(snapshots),
      background_(background),
      written_(std::move(written)),
      failed_(std::move(failed)) {}

void SnapshotTaker::Begin(const raft::SnapshotMeta& meta) {
  KV_CHECK(!running() && meta.index == machine_.applied());
  run_ = std::make_shared<Run>();
  run_->meta = meta;
  machine_.BeginSnapshot();
  run_->jobs = 1;
  background_.Run(
      [run = run_, &snapshots = snapshots_] {
        Result<std::unique_ptr<disk::SnapshotWriter>> writer = snapshots.Create(run->meta);
        if (writer.ok()) {
          run->writer = std::move(writer).value();
        } else {
          run->status = writer.status();
        }
      },
      [run = run_] { --run->jobs; });
}

bool SnapshotTaker::WantsTurn() const {
  return run_ != nullptr && run_->phase != Phase::kFinishing && !run_->waits_since &&
         !run_->rests_until;
}

Micros SnapshotTaker::NextWakeup() const {
  return run_ != nullptr && run_->rests_until ? *run_->rests_until
                                              : std::numeric_limits<Micros>::max();
}

void SnapshotTaker::Step(Micros now, size_t parts) {
  if (run_ == nullptr) return;
  if (!run_->began_at) run_->began_at = now;
  Rest(now);
  if (KeepsMuchMemory(machine_)) {
    run_->rests_until.reset();
    parts = std::max(parts, kSnapshotPartsPerTurn / 4);
  }
  if (!WantsTurn()) return;
  if (run_->phase == Phase::kPruning) return Prune(now);
  const size_t most_jobs = std::max(parts, kSnapshotJobsInFlight);
  for (; parts > 0 && WantsTurn(); --parts) Serialize(now, most_jobs);
}

void SnapshotTaker::WaitForAll(Run& run, Micros now) {
  run.waits_since = now;
  run.waits_at = machine_.applied();
}

void SnapshotTaker::Rest(Micros now) {
  Run& run = *run_;
  if (run.rests_until && now >= *run.rests_until) run.rests_until.reset();
  if (!run.waits_since || run.jobs > 0) return;
  if (machine_.applied() != run.waits_at) run.rests_until = now + (now - *run.waits_since);
  run.waits_since.reset();
}

void SnapshotTaker::Serialize(Micros now, size_t most_jobs) {
  if (run_->buffers.empty()) {
    run_->buffers.push_back(std::make_shared<std::string>());
    run_->buffers.back()->reserve(kSnapshotBytesPerTurn + kSnapshotBytesPerTurn / 8);
  }
  const std::shared_ptr<std::string> chunk = std::move(run_->buffers.back());
  run_->buffers.pop_back();
  chunk->clear();
  const bool more = machine_.SnapshotStep(kSnapshotBytesPerTurn, *chunk);
  run_->bytes += chunk->size();
  if (++run_->jobs >= most_jobs) WaitForAll(*run_, now);
  background_.Run(
      [run = run_, chunk] {
        if (run->status.ok()) run->status = run->writer->Add(*chunk);
      },
      [run = run_, chunk] {
        --run->jobs;
        if (chunk->capacity() <= 2 * kSnapshotBytesPerTurn) run->buffers.push_back(chunk);
      });
  if (!more) Finish(run_, now);
}

void SnapshotTaker::Finish(const std::shared_ptr<Run>& run, Micros now) {
  run->phase = Phase::kFinishing;
  background_.Run(
      [run] {
        if (run->status.ok()) run->status = run->writer->Finish();
        run->writer.reset();  // removes an unfinished file
      },
      [this, run, now] {
        if (!run->status.ok()) return End(run);
        run->phase = Phase::kPruning;
        last_failed_ = false;
        stats_.taken.Add();
        stats_.bytes.Set(static_cast<int64_t>(run->bytes));
        stats_.finished_at.Set(now);
        stats_.took_us.Set(now - run->began_at.value_or(now));
        written_(run->meta);
      });
}

// Removes one part of what the new snapshot has replaced.
void SnapshotTaker::Prune(Micros now) {
  auto more = std::make_shared<bool>();
  ++run_->jobs;
  WaitForAll(*run_, now);
  background_.Run(
      [run = run_, more, &snapshots = snapshots_] {
        const Result<bool> pruned = snapshots.PruneSome();
        run->status = pruned.status();
        *more = pruned.ok() && pruned.value();
      },
      [this, run = run_, more] {
        --run->jobs;
        if (!*more) End(run);
      });
}

void SnapshotTaker::End(const std::shared_ptr<Run>& run) {
  if (!run->status.ok() && !last_failed_) failed_(run->status);
  last_failed_ = !run->status.ok();
  if (last_failed_) stats_.failed.Add();
  if (run_ == run) run_.reset();
}

void SnapshotTaker::Abort() {
  if (run_ == nullptr) return;
  if (machine_.snapshot_running()) machine_.AbortSnapshot();
  const std::shared_ptr<Run> run = std::move(run_);
  background_.Run([run] { run->writer.reset(); }, [] {});
}

}  // namespace kvorum::replica
