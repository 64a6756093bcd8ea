// SPDX-License-Identifier: Apache-2.0
//
// The process of a node whose files are in memory. A save is durable at once, and the node hears of
// it in the next turn. Background jobs run between turns. Subclasses add the clock and the network.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "server/node/node.h"
#include "server/startup/startup.h"

namespace kvorum::server {

class MemoryProcess : replica::LogDisk,
                      replica::Background,
                      replica::Stopwatch,
                      PeerWire,
                      protected Host {
 public:
  // Runs in the next turn.
  void Input(std::function<void()> input) { inputs_.push_back(std::move(input)); }
  // Delays the compaction of the log, as a busy WAL thread does.
  void HoldCompaction(bool holds) {
    holds_compaction_ = holds;
    if (auto base = std::exchange(held_base_, std::nullopt)) Compact(std::move(*base));
  }

  // Delays the background jobs, as a slow disk does.
  void HoldJobs(bool holds) { holds_jobs_ = holds; }
  // Does what the WAL's thread does when it is idle.
  void TendSpares() { Check(booted_.wal->TendSpares().status()); }
  [[nodiscard]] bool HasSpareSegment() const {
    const disk::Wal& wal = *booted_.wal;
    return wal.FileBytes() >= (wal.segment_count() + 1) * wal.stored().segment_bytes();
  }

 protected:
  struct Seeds {
    uint64_t start = 0;
    uint64_t random = 0;
  };

  void StartNode(Config& config, disk::Files& files, Started started, CommandFamilies commands,
                 Seeds seeds, Now now, AuditSink* audit = nullptr) {
    booted_ = std::move(started.booted);
    const NodeSeams seams{*this,    *this,   *this,   *this,  *this,
                          commands, nullptr, nullptr, &files, &*booted_.acquaintances,
                          nullptr,  audit};
    node_ = std::make_unique<Node>(config, std::move(booted_.restart), *booted_.machine,
                                   *booted_.snapshots, seams, seeds.start, seeds.random, now,
                                   std::move(started.result));
  }
  // Call it before the configuration and the files are destroyed.
  void StopNode() {
    jobs_.clear();
    inputs_.clear();
    node_.reset();
    const Booted closed = std::move(booted_);
  }
  void RunInputs() {
    for (const auto& input : std::exchange(inputs_, {})) input();
  }
  void RunJobs() {
    if (holds_jobs_) return;
    for (auto& [work, done] : std::exchange(jobs_, {})) {
      work();
      Input(std::move(done));
    }
  }
  [[nodiscard]] bool HasWork() const {
    return !inputs_.empty() || (!jobs_.empty() && !holds_jobs_);
  }
  // Gets the result of each WAL operation. False: the process has ended.
  virtual bool Check(const Status& status) = 0;

  Booted booted_;
  std::unique_ptr<Node> node_;

 private:
  void Save(raft::Save save) override {
    if (!Check(booted_.wal->Append({&save, 1})) || !Check(booted_.wal->Sync())) return;
    Input([this, number = save.number] { node_->Persisted(number); });
  }
  void Compact(raft::SnapshotMeta base) override {
    if (holds_compaction_) {
      held_base_ = std::move(base);
    } else {
      Check(booted_.wal->Compact(base));
    }
  }
  [[nodiscard]] bool IsFreeingSpace() const override { return held_base_.has_value(); }
  void Owes(Index index) override { Check(booted_.wal->Owes(index)); }
  void CaughtUp() override { Check(booted_.wal->CaughtUp()); }
  void LimitSpares(uint64_t bytes) override { Check(booted_.wal->LimitSpares(bytes)); }
  [[nodiscard]] uint64_t FileBytes() const override { return booted_.wal->FileBytes(); }
  [[nodiscard]] uint64_t AllocatedRoom() const override { return booted_.wal->AllocatedRoom(); }
  [[nodiscard]] const disk::StoredLog& stored() const override { return booted_.wal->stored(); }
  [[nodiscard]] Background& reader() override { return *this; }
  void Run(std::function<void()> work, std::function<void()> done) override {
    jobs_.emplace_back(std::move(work), std::move(done));
  }
  Micros Worked() override { return 0; }
  void SendNow() override {}
  void SetLogLevel(std::string_view /*loglevel*/) override {}

  std::deque<std::function<void()>> inputs_;
  std::deque<std::pair<std::function<void()>, std::function<void()>>> jobs_;
  bool holds_compaction_ = false;
  bool holds_jobs_ = false;
  std::optional<raft::SnapshotMeta> held_base_;
};

}  // namespace kvorum::server
